"""The files with which docs/reference/extending.md deploys a custom package."""

import os
import re
import subprocess
from pathlib import Path
from typing import Any

import yaml

from support.deployment.containers import TOOLS, copy_deployment, read_compose
from support.deployment.manifests import PRODUCTION, kustomize
from support.paths import ROOT

PAGE = (ROOT / "docs" / "reference/extending.md").read_text().partition("\n### In containers\n")[2]
OVERRIDE, OVERLAY = re.findall(r"```yaml\n(.*?)```", PAGE, re.DOTALL)
IMAGE = dict([*re.findall(r"^echo (PIPELINE_IMAGE)=(\S+) >> \.env$", PAGE, re.MULTILINE)])


def test_the_image_passes_the_linter(tmp_path: Path) -> None:
    (text,) = re.findall(r"```dockerfile\n(.*?)```", PAGE, re.DOTALL)
    (tmp_path / "Containerfile").write_text(text)
    # The base is built on the same machine, so its last tag is the right one.
    call = [TOOLS / "hadolint", "--ignore", "DL3007", tmp_path / "Containerfile"]
    result = subprocess.run(call, check=False, capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr
    ours = (ROOT / "Containerfile").read_text()
    assert re.findall(r"^USER .*$", text, re.MULTILINE)[-1] in ours
    assert "/opt/photo-pipeline" in ours


def test_compose_runs_the_package_as_it_runs_the_built_in_roles(tmp_path: Path) -> None:
    copy_deployment(tmp_path)
    (tmp_path / "compose.override.yml").write_text(OVERRIDE)
    files = (tmp_path / "compose.yml", tmp_path / "compose.override.yml")
    services = read_compose(*files, **IMAGE)["services"]
    for name, like in (("monochrome", "resize"), ("palette", "monitor")):
        for path in ("PHOTO_API_KEYS_FILE", "PHOTO_PRESETS_FILE"):
            assert services[name]["environment"].pop(path) == ""
        assert services[name] == {**services[like], "command": ["--role", name]}
        assert services[name]["image"] == services["api"]["image"] == IMAGE["PIPELINE_IMAGE"]
    build = services["api"]["build"]
    assert build["tags"] == [IMAGE["PIPELINE_IMAGE"]]  # not the name of its own base
    assert Path(build["context"]) / build["dockerfile"] == tmp_path / "extras/Containerfile"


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
