"""Content Credentials, signed and served by real roles."""

from pathlib import Path

from support.certificates import make_certificate
from support.paths import SAMPLES
from support.readiness import until_readiness
from support.servers.processes import Fleet
from support.validators import created, judge, sign_upload

PRESETS = """
[signed]
resize.sizes = [1280, 320]
watermark.renditions = ["1280"]
detect = false
"""


async def test_renditions_are_signed_and_the_upload_is_validated(
    fleet: Fleet, tmp_path: Path
) -> None:
    files = make_certificate(tmp_path / "ours")
    camera = make_certificate(tmp_path / "camera", "Example Camera")
    presets = tmp_path / "presets.toml"
    presets.write_text(PRESETS)
    environment = {
        **files.environment,
        "PHOTO_C2PA_TRUST_FILE": str(camera.root),
        "PHOTO_PRESETS_FILE": str(presets),
    }
    api = await fleet.start_api("api,workers", environment=environment)
    photo = (SAMPLES / "dandelion-16mp.jpg").read_bytes()
    upload = tmp_path / "photo.jpg"
    upload.write_bytes(sign_upload(photo, "image/jpeg", camera, created("digitalCapture")))
    document = await fleet.outcome(api, await fleet.upload(api, upload, preset="signed"))
    assert document["facts"]["resize"]["credentials"] == {
        "state": "trusted",
        "signer": "Example Camera",
        "generator": "Example Camera X1",
        "source_type": "digitalCapture",
        "failures": [],
    }
    kinds = {r["name"]: r["credentials"]["kind"] for r in document["renditions"]}
    assert kinds == {"1280": "embedded", "320": "sidecar", "1280-watermarked": "embedded"}
    for rendition in document["renditions"]:
        sidecar, receipt = b"", rendition["receipt"]["credentials"]
        async with fleet.http.get(api.url + rendition["url"]) as response:
            picture = await response.read()
        if url := rendition["credentials"]["url"]:
            async with fleet.http.get(api.url + url) as response:
                sidecar = await response.read()
            assert receipt["bytes"] == len(sidecar)
        assert receipt["parent"] == "dropped"
        verdict = judge(picture, "image/jpeg", files.root.read_text(), sidecar)
        assert verdict[:2] == ("Trusted", "valid")
    await until_readiness(fleet.http, api.url, lambda found: "content credentials" in found.expires)
    async with fleet.http.get(f"{api.url}/metrics") as response:
        metric = 'photo_certificate_expiration_timestamp_seconds{certificate="content credentials"}'
        assert metric in await response.text()


async def test_a_worker_does_not_start_with_an_expired_certificate(
    fleet: Fleet, tmp_path: Path
) -> None:
    files = make_certificate(tmp_path, days=-0.5)
    worker = await fleet.start("resize", environment=files.environment, ready=False)
    assert await worker.process.wait() != 0
    assert "PHOTO_C2PA_CHAIN_FILE: the certificate expired on" in worker.log.read_text()
