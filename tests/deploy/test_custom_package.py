"""The files with which docs/reference/extending.md deploys a custom package."""

import os
from pathlib import Path
from typing import Any

import yaml

from support.deployment.containers import CONTAINERFILE, copy_deployment, read_compose
from support.deployment.manifests import PRODUCTION, kustomize
from support.deployment.recorded_clone import installed_clone
from support.manual import blocks
from support.paths import ROOT

PAGE = (ROOT / "docs" / "reference/extending.md").read_text().partition("\n### In containers\n")[2]
(OVERLAY,) = blocks("yaml", PAGE)
RELEASED_OVERRIDE = """
services:
  api:
    build: {context: extras}
  monochrome:
    extends: {file: compose.yml, service: resize}
    command: [--role, monochrome]
"""


def test_built_in_services_run_the_package(tmp_path: Path) -> None:
    clone = installed_clone(tmp_path)
    (clone.folder / "extras").mkdir()
    clone.add_settings("DETECT_REPLICAS=2")

    calls = clone.succeed(blocks("sh", PAGE)[0]).calls

    assert any(call.endswith("build api") for call in calls)
    assert clone.services()["resize"]["command"] == ["--role", "resize,monochrome"]
    assert clone.services()["monitor"]["command"] == ["--role", "monitor,palette"]
    assert (clone.folder / "site/packages/extras").is_dir()


def test_override_file_of_earlier_manuals_still_works(tmp_path: Path) -> None:
    copy_deployment(tmp_path)
    (tmp_path / "compose.override.yml").write_text(RELEASED_OVERRIDE)
    image = "localhost/photo-extras"
    services = read_compose(folder=tmp_path, PIPELINE_IMAGE=image)["services"]
    assert services["monochrome"] == {**services["resize"], "command": ["--role", "monochrome"]}
    assert services["monochrome"]["image"] == services["api"]["image"] == image
    build = services["api"]["build"]
    assert build["tags"] == [image]  # not the name of its own base
    assert Path(build["context"]) / build["dockerfile"] == tmp_path / "extras/Containerfile"
    assert "venv --without-pip /opt/photo-pipeline" in CONTAINERFILE  # their image installs there


def test_pods_run_the_package_beside_a_built_in_role(tmp_path: Path) -> None:
    start = os.path.relpath(ROOT / "deploy" / PRODUCTION, tmp_path.resolve())
    overlay = {"resources": [start], **yaml.safe_load(OVERLAY)}
    (tmp_path / "kustomization.yaml").write_text(yaml.safe_dump(overlay))
    pods: dict[str, Any] = {
        thing["metadata"]["name"]: thing["spec"]["template"]["spec"]["containers"][0]
        for thing in kustomize(tmp_path)
        if thing["kind"] == "Deployment"
    }
    assert pods["resize"]["args"] == ["--role", "resize,monochrome"]
    assert pods["monitor"]["args"] == ["--role", "monitor,palette"]
    assert pods["api"]["image"] == pods["resize"]["image"] == "registry.example/photo-extras:1.0"
