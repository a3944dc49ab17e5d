"""Plain Compose mounts the presets so that the API sees their changes."""

from pathlib import Path

from support.deployment.containers import read_compose, role_services
from support.paths import ROOT

READERS = {"api", "archive"}


def test_compose_mounts_the_folder_of_the_presets() -> None:
    files = (ROOT / "compose.yml", ROOT / "deploy/compose/presets.yml")
    usual = role_services(read_compose(ROOT / "compose.yml")["services"])
    services = role_services(read_compose(*files)["services"])
    assert {name for name in services if services[name] != usual[name]} == READERS
    for name in READERS:
        file = Path(services[name]["environment"]["PHOTO_PRESETS_FILE"])
        (mount,) = (
            each for each in services[name]["volumes"] if each not in usual[name]["volumes"]
        )
        assert (mount["source"], mount["target"]) == (str(ROOT / "presets"), str(file.parent))
        assert mount["read_only"]
