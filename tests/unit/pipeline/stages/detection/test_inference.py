"""Models are found, verified, converted and cached."""

import hashlib
import os
import subprocess
import sys
from importlib import metadata
from pathlib import Path, PurePosixPath
from typing import Any
from unittest.mock import MagicMock

import numpy as np
import pytest
import safetensors.numpy
from huggingface_hub import hf_hub_download
from huggingface_hub.constants import HF_HOME

from photo_pipeline.detectors import labels, unsafe
from photo_pipeline.detectors.inference import model_files, model_folder, session
from photo_pipeline.detectors.inference.bounding_boxes import as_fractions, non_max_suppression
from photo_pipeline.detectors.inference.conversion import efficientnet, onnx
from photo_pipeline.detectors.inference.model_files import Model
from photo_pipeline.detectors.inference.problems import ModelUnavailableError
from photo_pipeline.detectors.inference.session import open_session, run
from photo_pipeline.pipeline.worker.sandbox.process import CHILD_ENVIRONMENT
from photo_pipeline.runtime.cache_folder import cache_folder
from support.models import change_model_settings
from support.paths import ROOT
from support.waiting import DEADLINE_S

pytestmark = pytest.mark.slow

# -- finding and verifying


class Distribution(metadata.Distribution):
    """An installed package of one file."""

    def __init__(self, folder: Path, name: str) -> None:
        self._folder, self._name = folder, name

    @property
    def files(self) -> list[metadata.PackagePath]:
        path = metadata.PackagePath(PurePosixPath(self._name))
        path.dist = self
        return [path]

    def read_text(self, filename: str) -> str | None:
        return None

    def locate_file(self, path: Any) -> Any:
        return self._folder / str(path)


def _package(monkeypatch: pytest.MonkeyPatch, folder: Path, name: str) -> None:
    found = Distribution(folder, name)
    monkeypatch.setattr(metadata, "distribution", lambda _: found)


SMALL = Model(
    distribution="small-model",
    file="a.onnx",
    sha256="ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",  # of "abc"
)


def _reason(model: Model) -> str:
    with pytest.raises(ModelUnavailableError) as raised:
        model.read()
    return str(raised.value)


def test_a_model_is_found_and_verified(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert _reason(SMALL) == "not installed"
    _package(monkeypatch, tmp_path, "weights/b.onnx")
    assert _reason(SMALL) == "model file missing"
    _package(monkeypatch, tmp_path, "weights/a.onnx")
    assert _reason(SMALL) == SMALL.problem() == "model file missing"
    (tmp_path / "weights").mkdir()
    (tmp_path / "weights/a.onnx").write_bytes(b"abc")
    assert SMALL.read() == b"abc"
    assert SMALL.problem() is None
    (tmp_path / "weights/a.onnx").write_bytes(b"abd")
    assert _reason(SMALL) == "model has another sha256"


def test_without_onnxruntime_no_model_is_available(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(model_files, "find_spec", lambda _: None)
    assert _reason(unsafe.OPEN_NSFW_MODEL) == "not installed"
    assert HUB_MODEL.problem() == "not installed"


def test_a_hub_model_with_another_hash_is_not_installed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    with pytest.raises(ModelUnavailableError, match="another sha256"):
        HUB_MODEL.install(b"something else")
    with pytest.raises(ModelUnavailableError, match="not downloaded"):
        HUB_MODEL.read()


# -- conversion


HUB_MODEL = labels.MODEL


@pytest.fixture(scope="module")
def downloaded() -> bytes:
    path = hf_hub_download(HUB_MODEL.repository, HUB_MODEL.file, revision=HUB_MODEL.revision)
    return Path(path).read_bytes()


def test_the_conversion_gives_the_expected_bytes(downloaded: bytes) -> None:
    converted = efficientnet.convert(downloaded)
    assert hashlib.sha256(converted).hexdigest() == HUB_MODEL.converted_sha256


def test_the_first_layer_matches_its_definition(downloaded: bytes) -> None:
    """Compute the stem by hand, from the weights: convolution, normalisation, ReLU6."""
    weights = safetensors.numpy.load(downloaded)
    network = efficientnet._EfficientNet(weights)
    last = network.convolution("x", "conv_stem", "bn1", stride=2)
    pixels = np.random.default_rng(1).random((3, 3, 3))
    graph = onnx.model(
        name="stem",
        nodes=network.graph.nodes,
        tensors=network.graph.tensors,
        inputs=[onnx.value("x", [1, 3, 5, 5])],
        outputs=[onnx.value(last, [1, 32, 3, 3])],
    )
    larger = np.pad(pixels, ((0, 0), (1, 1), (1, 1)))[None].astype(np.float32)
    (found,) = run(open_session(graph), larger)
    norm = {p: weights[f"bn1.{p}"] for p in ("weight", "bias", "running_mean", "running_var")}
    plain = (weights["conv_stem.weight"].astype(np.float64) * pixels).sum((1, 2, 3))
    scaled = (plain - norm["running_mean"]) / np.sqrt(norm["running_var"] + 1e-5)
    expected = np.clip(scaled * norm["weight"] + norm["bias"], 0, 6)
    assert np.allclose(found[0, :, 1, 1], expected, atol=1e-4)


INSTALL = ("-m", "photo_pipeline.pipeline.model_download.hub_download", HUB_MODEL.name, "120", "")


def _environment(cache_home: Path) -> dict[str, str]:
    return {"PATH": os.defpath, "PYTHONPATH": str(ROOT / "src"), "XDG_CACHE_HOME": str(cache_home)}


@pytest.mark.usefixtures("downloaded")
def test_four_processes_that_convert_at_once_leave_one_valid_file(tmp_path: Path) -> None:
    environment = _environment(tmp_path) | {"HF_HOME": HF_HOME, "HF_HUB_OFFLINE": "1"}
    processes = [subprocess.Popen([sys.executable, *INSTALL], env=environment) for _ in range(4)]
    assert [process.wait(timeout=DEADLINE_S) for process in processes] == [0] * 4
    (path,) = (tmp_path / "photo-pipeline").glob(f"*{HUB_MODEL.name}*")
    assert model_files.read_file(path)[1] == HUB_MODEL.converted_sha256


def test_onnxruntime_sends_no_telemetry(tmp_path: Path) -> None:
    """No user identifier, cache, thread or socket."""
    code = """
import psutil
from photo_pipeline.detectors.registry import warm
warm()
me = psutil.Process()
print(me.num_threads(), len(me.net_connections()))
"""
    # Not the environment of the tests: telemetry is off in CI anyway.
    result = subprocess.run(
        [sys.executable, "-c", code],
        env=_environment(tmp_path) | {"HOME": str(tmp_path)} | CHILD_ENVIRONMENT,
        check=True,
        capture_output=True,
        text=True,
    )
    assert (result.stdout.split(), result.stderr) == (["1", "0"], "")
    assert not [*tmp_path.iterdir()]


# -- the folder of models

ABC = SMALL.sha256


def test_warnings_of_the_import_are_dropped(
    monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    """This also works with the Python of conda-forge, which has no os.memfd_create."""
    monkeypatch.delattr(os, "memfd_create", raising=False)
    with session._discard_stderr():
        os.write(2, b"no card found" * 10_000)
    os.write(2, b"logged")
    assert capfd.readouterr().err == "logged"


def test_damaged_stored_file_is_ignored_and_replaced(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    model_folder.store("model", b"ab")
    assert model_folder.read_stored("model", ABC) is None
    model_folder.store("model", b"abc")
    assert model_folder.read_stored("model", ABC) == b"abc"
    assert [path.name for path in (tmp_path / "photo-pipeline").iterdir()] == ["model"]


def test_configured_folder_replaces_the_cache_and_others_can_read_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    model_folder.store("model", b"abc")
    change_model_settings(models_dir=tmp_path / "models")
    assert model_folder.read_stored("model", ABC) is None
    model_folder.store("model", b"abc")
    assert (tmp_path / "models/model").stat().st_mode & 0o777 == 0o644


def test_unusable_folder_raises_an_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "file").touch()
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "file"))
    assert model_folder.read_stored("model", ABC) is None
    with pytest.raises(NotADirectoryError):
        model_folder.store("model", b"abc")


def test_a_relative_cache_folder_is_ignored(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", "relative")
    monkeypatch.setenv("HOME", "/somewhere")
    assert cache_folder() == Path("/somewhere/.cache/photo-pipeline")


def test_a_user_without_a_home_has_no_cache(monkeypatch: pytest.MonkeyPatch) -> None:
    def homeless() -> Path:
        raise RuntimeError("Could not determine home directory.")

    monkeypatch.delenv("XDG_CACHE_HOME", raising=False)
    monkeypatch.setattr(Path, "home", homeless)
    assert model_folder.read_stored("model", ABC) is None
    with pytest.raises(OSError, match="PHOTO_MODELS_DIR"):
        model_folder.store("model", b"abc")


def test_a_failed_write_leaves_no_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def full(_: int) -> None:
        raise OSError("no space left on device")

    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setattr(os, "fsync", full)
    with pytest.raises(OSError, match="no space"):
        model_folder.store("model", b"abc")
    assert list((tmp_path / "photo-pipeline").iterdir()) == []


# -- boxes


def test_suppression_keeps_the_best_of_those_that_overlap() -> None:
    boxes = np.array([[0, 0, 10, 10], [1, 1, 11, 11], [50, 50, 60, 60]], np.float32)
    scores = np.array([0.6, 0.9, 0.5], np.float32)
    assert non_max_suppression(boxes, scores, 0.5, most=10) == [1, 2]
    assert non_max_suppression(boxes, scores, 0.9, most=10) == [1, 0, 2]
    assert non_max_suppression(boxes, scores, 0.9, most=2) == [1, 0]


def test_fractions_are_cut_off_at_the_edges() -> None:
    box = np.array([-20, 10, 120, 40], np.float32)
    assert as_fractions(box, (100, 50)) == [0, 0.2, 1, 0.6]


def test_failed_allocation_raises_memory_error() -> None:
    class OnnxError(Exception):
        """Like onnxruntime's class ``Fail``, this is not a RuntimeError."""

    model = MagicMock()
    model.run.side_effect = OnnxError("FAIL : Failed to allocate memory for requested buffer")
    with pytest.raises(MemoryError):
        run(model, np.zeros(1))
    model.run.side_effect = OnnxError("FAIL : Non-zero status code")
    with pytest.raises(OnnxError):
        run(model, np.zeros(1))
