"""Start the service with embedded servers, and the example site in front of it."""

import argparse
import json
import os
import secrets
import signal
import subprocess
import sys
from pathlib import Path
from threading import Thread

import uvicorn
from samples import add_samples

from photo_pipeline.client import SyncClient

HERE = Path(__file__).resolve().parent
PROGRAM = Path(sys.executable).with_name("photo-pipeline")


def new_key(name: str, scopes: str, *options: str) -> dict[str, str]:
    """Return a new ``key``, and its ``line`` for the service."""
    command = (PROGRAM, "key", name, "--scope", scopes, *options, "--json")
    return json.loads(subprocess.check_output(command))  # noqa: S603


def fill_and_announce(service_url: str, key: str, moderator_key: str, port: int) -> None:
    """Add the samples, and then print where the site is."""
    print("adding the sample photos; the first start downloads 413 MB of models", flush=True)
    add_samples(SyncClient(service_url, key), SyncClient(service_url, moderator_key))
    print(f"moderators sign in on {service_url} with the key {moderator_key}")
    print(f"the site is on http://localhost:{port}; stop with Ctrl+C", flush=True)


def main(data: Path, port: int, service_port: int) -> None:
    """Serve until ^C. The keys and the secrets are new at each start."""
    key = new_key("site", "upload,read,operate", "--preset", "*")
    moderator = new_key("moderator", "read,review")
    visitor = new_key("visitor", "read", "--view", "visitor", "--show-owners")
    shared = {
        "PHOTO_URL": f"http://127.0.0.1:{service_port}",
        "PHOTO_WEBHOOK_SECRET": f"whsec_{secrets.token_hex(16)}",
    }
    settings = {
        "PHOTO_HTTP_PORT": str(service_port),
        "PHOTO_PUBLIC_URL": shared["PHOTO_URL"],
        "PHOTO_API_KEYS": ";".join(each["line"] for each in (key, moderator, visitor)),
        "PHOTO_PRESETS_FILE": str(HERE / "presets.toml"),
        "PHOTO_ALLOWED_ORIGINS": f"http://localhost:{port} http://127.0.0.1:{port}",
        "PHOTO_WEBHOOK_URLS": f"http://127.0.0.1:{port}/webhook",
        "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.1/32",
    }
    # In a library as small as the samples, hardly any photo is as similar as the default demands.
    defaults = {"PHOTO_LOG_LEVEL": "warning", "PHOTO_MIN_SIMILAR": "0.5"}
    print("starting RabbitMQ, MongoDB and the service", flush=True)
    with subprocess.Popen(  # noqa: S603
        (PROGRAM, "--role", "all", "--embedded", "--data", data),
        env=defaults | dict(os.environ) | shared | settings,
        stdout=subprocess.PIPE,
        process_group=0,  # ^C reaches only this process, which then stops the service
    ) as service:
        try:
            if not any(line.startswith(b"ready") for line in service.stdout):
                sys.exit("the service did not start")
            os.environ.update(shared, PHOTO_API_KEY=key["key"], SITE_DATABASE=str(data / "site.db"))
            os.environ["VISITOR_KEY"] = visitor["key"]
            # In a thread, because the site must already receive the samples' webhooks.
            arguments = shared["PHOTO_URL"], key["key"], moderator["key"], port
            Thread(target=fill_and_announce, args=arguments, daemon=True).start()
            uvicorn.run("app:app", app_dir=str(HERE), port=port, log_level="warning")
        finally:
            service.terminate()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("data", type=Path, help="folder for accounts, photos and servers")
    parser.add_argument("--port", type=int, default=3000)
    default_port = os.environ.get("PHOTO_HTTP_PORT") or 8000
    parser.add_argument("--service-port", type=int, default=default_port)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit())
    main(**vars(parser.parse_args()))
