"""Renditions of all samples and golden files are signed: valid, small, and without secrets."""

import hashlib
import io
from collections.abc import Iterator, Mapping
from contextlib import aclosing
from pathlib import Path
from typing import Any

import pytest
from PIL import Image
from PIL.MpoImagePlugin import MpoImageFile

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.values.pictures.formats import FORMATS, recognise
from photo_pipeline.domain.values.stage import ORIGINAL, Output
from photo_pipeline.imaging.content_credentials.certificate import read_certificate
from photo_pipeline.imaging.content_credentials.embedding import removed
from photo_pipeline.imaging.content_credentials.labels import read_labels
from photo_pipeline.imaging.content_credentials.manifest import Certificate, sign
from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import DISPLAY_P3_PROFILE
from photo_pipeline.imaging.decode.opening import displayed_size
from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.execution.stage_runner import StageRunner
from photo_pipeline.pipeline.worker.sandbox.executor import Step
from support.certificates import Files, make_certificate
from support.fakes.blobs import FakeBlobs
from support.fakes.executor import InlineExecutor
from support.hdr_photos import SUN, brightest, phone_photo
from support.metadata_samples import SECRETS, plant
from support.paths import ROOT, SAMPLES
from support.pipeline import make_photo
from support.validators import PRIVATE, created, judge, sign_upload

pytestmark = pytest.mark.slow

MAX_BYTES = 3500
SOURCE_TYPES = "http://cv.iptc.org/newscodes/digitalsourcetype/"
GOLDEN = [path for path in sorted((ROOT / "tests/golden").iterdir()) if path.stem.count("-") < 2]
TABLES = [
    {"name": "large", "longest_side": 1100, "format": "webp", "credentials": "embedded"},
    {"name": "icon", "width": 96, "height": 96, "fit": "fill", "format": "avif"},
    {"name": "plain", "longest_side": 64, "credentials": "none"},
]
STAGES = {name: load(name) for name in ("resize", "watermark")}
Made = dict[str, tuple[bytes, bytes]]


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> Files:
    return make_certificate(tmp_path_factory.mktemp("certificate"))


@pytest.fixture(scope="module")
def certificate(files: Files) -> Certificate:
    return read_certificate(files.chain, files.key)


class CachingExecutor(InlineExecutor):
    """Runs a step only once for the same inputs. The runner signs the outputs afterwards."""

    def __init__(self) -> None:
        super().__init__(STAGES)
        self._outputs: dict[tuple[Any, ...], Output] = {}

    async def run(self, step: Step, known: Mapping[str, bytes]) -> Output:
        key = (repr(step), *known.items())
        if key not in self._outputs:
            self._outputs[key] = await super().run(step, known)
        return self._outputs[key]


async def make(
    data: bytes,
    signer: Certificate | None,
    *,
    fused: bool = True,
    preset: dict[str, Any] | None = None,
    executor: InlineExecutor | None = None,
) -> tuple[Photo, Made]:
    """Run resize and watermark; return the photo, and the bytes and sidecar of each rendition."""
    blobs = FakeBlobs()
    format_ = recognise(data[:64])
    width, height = displayed_size(data)
    parameters = preset or {
        "resize": {"sizes": [1280, 320], "renditions": TABLES},
        "watermark": {"renditions": ["320", "plain"], "text": "© Example"},
    }
    photo = make_photo(
        tuple(STAGES),
        id="0190a1b2-0000-7000-8000-000000000001",
        format=format_,
        bytes=len(data),
        sha256=hashlib.sha256(data).hexdigest(),
        width=width,
        height=height,
        preset=Preset(name="signed", stages=parameters),
    )
    blobs.data[photo.original] = data
    for names in [tuple(STAGES)] if fused else [(name,) for name in STAGES]:
        runner = StageRunner(
            stages={name: STAGES[name] for name in names},
            blobs=blobs,
            executor=executor or InlineExecutor(STAGES),
            signer=signer,
        )
        async with aclosing(runner.run(photo, names)) as run:
            async for results in run:
                photo = results.photo
                blobs.data |= results.pictures
    made = {}
    for rendition in photo.renditions:
        signed = rendition.credentials
        sidecar = blobs.data[signed.key] if signed and signed.key else b""
        made[rendition.name] = blobs.data[rendition.key], sidecar
        for key, recorded in rendition.files.items():
            stored = blobs.data[key]
            assert recorded == (len(stored), hashlib.sha256(stored).hexdigest())
    return photo, made


def uploads() -> Iterator[Path]:
    yield from (path for path in sorted(SAMPLES.iterdir()) if not path.name.startswith("MANIFEST"))
    for path in GOLDEN:
        if recognise(path.read_bytes()[:64]) in FORMATS:
            yield path


async def test_independent_validators_accept_all_signed_samples(
    files: Files, certificate: Certificate
) -> None:
    roots, judged = files.root.read_text(), 0
    tables = [TABLES[0] | {"longest_side": 320, "effort": 0}, *TABLES[1:]]
    preset = {
        "resize": {"sizes": [320], "renditions": tables},
        "watermark": {"renditions": ["320"], "text": "© Example"},
    }
    for path in uploads():
        data, executor = path.read_bytes(), CachingExecutor()
        photo, made = await make(data, certificate, preset=preset, executor=executor)
        unsigned_photo, unsigned = await make(data, None, preset=preset, executor=executor)
        for rendition in photo.renditions:
            file, sidecar = made[rendition.name]
            before, _ = unsigned[rendition.name]
            if rendition.credentials is None:
                assert file == before
                assert rendition.name == "plain"
                continue
            verdict = judge(file, rendition.content_type, roots, sidecar)
            assert verdict[:2] == ("Trusted", "valid"), (path.name, rendition.name)
            assert len(file) + len(sidecar) - len(before) <= MAX_BYTES
            judged += 1
        assert all(rendition.credentials is None for rendition in unsigned_photo.renditions)
    assert judged >= 60


async def test_signed_renditions_keep_display_p3(files: Files, certificate: Certificate) -> None:
    tables = [
        {"name": format_, "width": 200, "format": format_, "credentials": "embedded"}
        for format_ in ("jpeg", "png", "webp", "avif")
    ]
    preset = {
        "resize": {"sizes": [], "renditions": tables, "wide_gamut": True},
        "watermark": {"renditions": [table["name"] for table in tables]},
    }
    data = (ROOT / "tests/golden/icc-p3.jpg").read_bytes()
    photo, made = await make(data, certificate, fused=False, preset=preset)
    assert len(made) == 8
    for rendition in photo.renditions:
        file, sidecar = made[rendition.name]
        verdict = judge(file, rendition.content_type, files.root.read_text(), sidecar)
        assert verdict[:2] == ("Trusted", "valid"), rendition.name
        assert Image.open(io.BytesIO(file)).info["icc_profile"] == DISPLAY_P3_PROFILE


async def test_fused_and_separate_stages_give_the_same_bytes(
    certificate: Certificate,
) -> None:
    data = (SAMPLES / "coffee-gps.jpg").read_bytes()
    photo, once = await make(data, certificate)
    again, separate = await make(data, certificate, fused=False)
    assert once == separate
    assert tuple(photo.renditions) == tuple(again.renditions)
    assert [slot.recipe for slot in photo.stages.values()] == [
        slot.recipe for slot in again.stages.values()
    ]


async def test_signed_files_contain_no_private_data(
    files: Files, certificate: Certificate, tmp_path: Path
) -> None:
    camera = make_certificate(tmp_path / "camera", "SECRETOWNER")
    with Image.open(SAMPLES / "coffee-gps.jpg") as image:
        planted = plant(image.convert("RGB"), tmp_path / "photo.jpg")
    data = sign_upload(planted, "image/jpeg", camera, created("digitalCapture"), PRIVATE)
    secrets = [secret.encode() for secret in (*SECRETS, "48,51.5", "2.294", "48.858")]
    assert all(data.count(secret) for secret in (b"SECRETPERSON", b"SECRETSERIAL77", b"48,51.5"))
    photo, made = await make(data, certificate)
    for name, (file, sidecar) in made.items():
        assert not [secret for secret in secrets if secret in file + sidecar], name
        assert b"thumbnail" not in file + sidecar
    found = photo.stages["resize"].facts["credentials"]
    assert found["state"] == "valid"
    assert found["generator"] == "Example Camera X1"
    receipt = next(photo.renditions).receipt
    assert receipt is not None
    assert {"credentials", "gps", "person", "serial_numbers"} <= set(receipt.privacy.removed)
    signed = next(photo.renditions).credentials
    assert signed is not None
    assert signed.parent == "dropped"


async def test_manifest_lists_the_edits(files: Files, certificate: Certificate) -> None:
    data = (SAMPLES / "dandelion-16mp.jpg").read_bytes()
    photo, made = await make(data, certificate)
    roots = files.root.read_text()

    def actions(name: str) -> list[str]:
        rendition = photo.rendition(name)
        assert rendition is not None
        found = judge(made[name][0], rendition.content_type, roots, made[name][1]).actions
        return [action["action"].removeprefix("c2pa.") for action in found]

    assert actions("320") == ["opened", "resized.proportional"]
    assert actions("large") == ["opened", "resized.proportional", "converted"]
    assert actions("icon") == ["opened", "cropped", "resized.proportional", "converted"]
    assert actions("320-watermarked") == ["opened", "resized.proportional", "addedText"]


async def test_preset_chooses_embedded_or_sidecar(certificate: Certificate) -> None:
    photo, _ = await make((SAMPLES / "dandelion-16mp.jpg").read_bytes(), certificate)
    kinds = {r.name: r.credentials and r.credentials.kind for r in photo.renditions}
    assert kinds == {
        "1280": "embedded",
        "320": "sidecar",
        "large": "embedded",
        "icon": "sidecar",
        "plain": None,
        "320-watermarked": "sidecar",
        "plain-watermarked": None,
    }


async def test_ai_label_is_kept_and_signed(
    files: Files, certificate: Certificate, tmp_path: Path
) -> None:
    generator = make_certificate(tmp_path, "Example Diffusion")
    photo = (SAMPLES / "coffee-gps.jpg").read_bytes()
    made_by_ai = created("trainedAlgorithmicMedia")
    photo, made = await make(sign_upload(photo, "image/jpeg", generator, made_by_ai), certificate)
    origin = photo.stages["resize"].facts["origin"]
    assert origin["ai"] is True
    assert origin["told_by"] == "credentials"
    for name in ("320", "320-watermarked"):
        file, sidecar = made[name]
        assert read_metadata(file).fields["digital_source_type"] == "trainedAlgorithmicMedia"
        manifest = judge(file, "image/jpeg", files.root.read_text(), sidecar).manifest
        (upload,) = manifest["ingredients"]
        assert upload["digital_source_type"] == f"{SOURCE_TYPES}trainedAlgorithmicMedia"


def test_manifests_meet_conformance_requirements(files: Files, certificate: Certificate) -> None:
    """Additional Conformance Requirements, version 0.2, for C2PA 2.4."""
    photo, roots = (SAMPLES / "cat-small.jpg").read_bytes(), files.root.read_text()
    edits = ["c2pa.cropped", "c2pa.resized.proportional", "c2pa.addedText", "c2pa.converted"]
    signed = sign(photo, certificate, edits, embed=True)
    assert len(signed.store) <= 2100
    found = judge(signed.data, "image/jpeg", roots)
    assert found.manifest["claim_generator_info"][0]["specVersion"] == "2.4"
    assert found.assertion("c2pa.actions")["allActionsIncluded"] is False
    with_type = [action["action"] for action in found.actions if "digitalSourceType" in action]
    assert with_type == ["c2pa.cropped", "c2pa.addedText"]
    # The upload of a signed rendition: its edits say nothing about the photo itself.
    assert read_labels(signed.store).source_type is None
    reencoded = judge(sign(photo, certificate, [], embed=True).data, "image/jpeg", roots)
    assert reencoded.assertion("c2pa.actions")["allActionsIncluded"] is True


def test_ai_label_survives_a_second_upload(certificate: Certificate) -> None:
    photo = (SAMPLES / "cat-small.jpg").read_bytes()
    ai = "trainedAlgorithmicMedia"
    signed = sign(photo, certificate, ["c2pa.cropped"], source_type=ai, embed=False)
    assert read_labels(signed.store).source_type == ai


async def test_a_signed_hdr_rendition_is_valid_and_keeps_its_gain_map(
    files: Files, certificate: Certificate
) -> None:
    large = {"name": "large", "longest_side": 700, "credentials": "embedded"}
    preset = {
        "resize": {"sizes": [], "renditions": [large]},
        "watermark": {"renditions": ["large"], "position": "bottom-left"},
    }
    _, made = await make(phone_photo(), certificate, preset=preset)
    _, unsigned = await make(phone_photo(), None, preset=preset)
    for name, (file, _) in made.items():
        assert judge(file, "image/jpeg", files.root.read_text())[:2] == ("Trusted", "valid")
        assert brightest(file) == pytest.approx(SUN, abs=0.01)
        assert removed(file) == unsigned[name][0]
        with MpoImageFile(io.BytesIO(file)) as picture:
            sizes = [entry["Size"] for entry in picture.mpinfo[0xB002]]
        assert sum(sizes) == len(file)
    stage = STAGES["resize"]
    assert stage.check
    stored = {"large": made["large"][0]}
    receipts = stage.check({ORIGINAL: phone_photo()}, stored, stage.typed(preset["resize"]))
    assert not receipts["large"].violations()
