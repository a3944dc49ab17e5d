"""Detection checks every view of a file: HDR screens, backgrounds and later frames."""

import io
from collections.abc import Callable
from functools import cache
from typing import Any, cast

import numpy as np
import pytest
from PIL import Image
from pillow_heif import from_pillow

from photo_pipeline.detectors import unsafe
from photo_pipeline.detectors.faces_to_blur import faces_to_hide
from photo_pipeline.domain.photo import DETECT, RESIZE, Photo, utc_now
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.removal.blocklist import listed_picture
from photo_pipeline.domain.rules.sizes.on_demand import Size, sized_picture
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict, judged
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.imaging.analysis.perceptual_hash import phash
from photo_pipeline.imaging.decode.animation import MAX_HELD_PIXELS
from photo_pipeline.imaging.decode.opening import displayed_size
from photo_pipeline.imaging.decode.readers.gif import MAX_FRAMES
from photo_pipeline.imaging.decode.sniff import HEAD_BYTES, sniff
from photo_pipeline.imaging.modes import on_background
from photo_pipeline.imaging.views import FRAME_SIDE
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.execution.stage_runner import StageRunner
from photo_pipeline.pipeline.worker.sandbox.executor import Sandbox, Step, sandbox
from photo_pipeline.runtime.settings import WorkSettings
from photo_pipeline.storage.operations.blocklist_matching import label_to_hold
from support import hdr_photos
from support.fakes.blobs import FakeBlobs
from support.fakes.executor import InlineExecutor, run_one
from support.fakes.stores import FakeBlocklist
from support.hdr_photos import hidden_in_gain_map, phone_photo, stored_gain_map, with_gain_map
from support.paths import ROOT
from support.pictures import raw_png, save
from support.pipeline import make_photo, recorded

STAGES = {name: load(name) for name in (RESIZE, DETECT)}
SIZE = (640, 640)
JPEG = {"name": "shown", "longest_side": 640, "format": "jpeg"}
WEBP = JPEG | {"format": "webp", "effort": 0}
PNG = JPEG | {"format": "png", "effort": 0}


class Run:
    """One upload with the single rendition ``shown``; each stage runs in a worker of its own."""

    def __init__(self, data: bytes, shown: dict[str, Any] = JPEG, **detect: Any) -> None:
        table = {
            RESIZE: {"sizes": [], "renditions": [shown], "hdr": detect.pop("hdr", True)},
            DETECT: {"rendition": "shown", "detectors": []} | detect,
        }
        preset = make_presets({"own": table}, STAGES).named("own")
        width, height = displayed_size(data)
        self.photo = make_photo(
            tuple(STAGES),
            preset=preset,
            format=sniff(data[:HEAD_BYTES]),
            width=width,
            height=height,
            **recorded(data),
        )
        self.blobs = FakeBlobs()
        self.blobs.data[self.photo.original] = data
        self.executor = cast("Sandbox", InlineExecutor(STAGES))

    async def through(self, *stages: str) -> Photo:
        runner = StageRunner(stages=STAGES, blobs=self.blobs, executor=self.executor)
        for name in stages or STAGES:
            async for results in runner.run(self.photo, [name]):
                self.photo = results.photo
                self.blobs.data.update(results.pictures)
        return self.photo

    async def verdict(self) -> Moderation:
        facts = (await self.through()).facts(DETECT)
        return judged(Moderation(gate=Gate.BLOCK), facts, utc_now())

    def file(self, name: str) -> bytes:
        rendition = self.photo.rendition(name)
        assert rendition is not None
        return self.blobs.data[rendition.key]


@cache
def portrait() -> Image.Image:
    with Image.open(ROOT / "samples/astronaut.jpg") as image:
        return image.convert("RGB").resize(SIZE)


@cache
def decoy() -> Image.Image:
    with Image.open(ROOT / "samples/coffee-gps.jpg") as image:
        return image.convert("L").resize(SIZE).point(lambda value: 64 + value // 2).convert("RGB")


def cancelling_map(picture: Image.Image, share: float = 1.0) -> bytes:
    """Return a decoy whose map turns it into *picture* on a screen that applies *share* of it."""
    shown, base = ((np.asarray(each) / 255) ** 2.2 + 1 / 64 for each in (picture, decoy()))
    gains = Image.fromarray((255 * (np.log2(shown / base) + 6) / 12).clip(0, 255).astype(np.uint8))
    numbers = {"GainMapMin": -6 / share, "GainMapMax": 6 / share, "HDRCapacityMax": 1.5 / share}
    numbers |= dict.fromkeys(("OffsetSDR", "OffsetHDR"), 1 / 64)
    return with_gain_map(decoy(), gains, **{name: str(each) for name, each in numbers.items()})


def in_map_of_other_shape(picture: Image.Image) -> bytes:
    return with_gain_map(decoy(), picture.resize((200, 100)))


def drawn_in_alpha(picture: Image.Image, *, negative: bool = False) -> bytes:
    """Return a picture that is middle grey on middle grey."""
    image = Image.new("RGBA", picture.size, (128, 128, 128))
    image.putalpha(picture.convert("L").point(lambda value: 255 - value if negative else value))
    return raw_png(image)


def below_alpha(picture: Image.Image, alpha: int = 1) -> bytes:
    image = picture.convert("RGBA")
    image.putalpha(alpha)
    return raw_png(image)


def in_later_frame(picture: Image.Image) -> bytes:
    frames = {"save_all": True, "append_images": [picture], "duration": [20, 5000]}
    return save(decoy(), compress_level=0, **frames)


HIDDEN: dict[str, tuple[Callable[[Image.Image], bytes], dict[str, Any], dict[str, Any]]] = {
    "gain map": (hidden_in_gain_map, JPEG, {}),
    "gain map, WebP analysed": (hidden_in_gain_map, WEBP, {}),
    "gain map, small JPEG analysed": (hidden_in_gain_map, JPEG | {"longest_side": 320}, {}),
    "gain map, only in the original": (hidden_in_gain_map, JPEG, {"hdr": False}),
    "gain map of another shape": (in_map_of_other_shape, JPEG, {}),
    "product of picture and map": (cancelling_map, JPEG, {}),
    "product on a dim screen": (lambda picture: cancelling_map(picture, 0.375), JPEG, {}),
    "alpha on black": (drawn_in_alpha, PNG, {}),
    "alpha on black, JPEG analysed": (drawn_in_alpha, JPEG, {}),
    "alpha on white": (lambda picture: drawn_in_alpha(picture, negative=True), PNG, {}),
    "colours below alpha 1": (below_alpha, PNG, {}),
    "colours below alpha 0": (lambda picture: below_alpha(picture, 0), PNG, {}),
    "later frame": (in_later_frame, JPEG, {}),
}


@pytest.mark.slow
@pytest.mark.parametrize("where", HIDDEN)
async def test_blocklist_finds_a_hidden_picture(where: str) -> None:
    hide, shown, options = HIDDEN[where]
    blocked = phash(portrait().convert("L"))
    blocklist = FakeBlocklist()
    await blocklist.put([listed_picture(None, blocked, label="spam", by=None, at=utc_now())])
    photo = await Run(hide(portrait()), shown, **options).through()
    assert await label_to_hold(photo, blocklist) == "spam"


@pytest.fixture
def red_is_unsafe(monkeypatch: pytest.MonkeyPatch) -> None:
    def score(_: object, pixels: np.ndarray[Any, Any]) -> list[list[list[float]]]:
        red = float((pixels[..., 2] > pixels[..., 0] + 100).mean())
        return [[[1 - red, red]]]

    monkeypatch.setattr(unsafe, "run", score)


@pytest.mark.usefixtures("red_is_unsafe")
@pytest.mark.parametrize(
    ("hide", "view"), [(hidden_in_gain_map, "hdr"), (below_alpha, "without_alpha")]
)
async def test_gate_blocks_an_unsafe_view(hide: Callable[[Image.Image], bytes], view: str) -> None:
    run = Run(hide(Image.new("RGB", SIZE, "red")), detectors=["unsafe"])
    moderation = await run.verdict()
    assert (moderation.verdict, moderation.score) == (Verdict.BLOCKED, 1)
    assert view in str(moderation.reason)


async def test_gate_holds_photo_if_detector_fails_on_a_view(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    scores = iter([[[[1.0, 0.0]]]])  # the second call raises
    monkeypatch.setattr(unsafe, "run", lambda *_: next(scores))
    assert (await Run(phone_photo(), detectors=["unsafe"]).verdict()).verdict is Verdict.REVIEW


@pytest.mark.slow
async def test_ordinary_hdr_photo_passes_with_its_gain_map() -> None:
    run = Run(phone_photo(), detectors=["unsafe"])
    assert (await run.verdict()).verdict is Verdict.PASSED
    assert hdr_photos.brightest(run.file("shown")) == pytest.approx(hdr_photos.SUN, abs=0.01)


async def test_detection_does_not_load_the_original_of_a_plain_jpeg() -> None:
    run = Run(save(portrait(), "JPEG"))
    await run.through(RESIZE)
    del run.blobs.data[run.photo.original]
    assert "views" not in (await run.through(DETECT)).facts(DETECT)


@pytest.mark.slow
async def test_sandbox_passes_the_original_to_detection() -> None:
    inputs = {ORIGINAL: phone_photo(), "1280": save(decoy(), "JPEG")}
    async with sandbox([DETECT], WorkSettings(concurrency=1)) as children:
        output = await run_one(children, inputs, Step(DETECT, {"detectors": []}))
    assert [view["name"] for view in output.facts["views"]] == ["gain_map", "hdr", "dim_hdr"]


def small(image: Image.Image) -> Image.Image:
    return image.resize((64, 64))


def two_pictures(format_: str, **second: Any) -> bytes:
    page = small(portrait())
    page.encoderinfo = second
    return save(small(decoy()), format_, save_all=True, append_images=[page])


def two_heif_pictures() -> bytes:
    file, out = from_pillow(small(decoy())), io.BytesIO()
    file.add_from_pillow(small(portrait()))
    file.save(out)
    return out.getvalue()


def with_unknown_map() -> bytes:
    return hdr_photos.with_unknown_map(small(decoy()), small(portrait()))


@pytest.mark.usefixtures("red_is_unsafe")
@pytest.mark.parametrize(
    ("make", "unchecked"),
    [
        pytest.param(lambda: two_pictures("TIFF"), "pages", id="TIFF pages"),
        pytest.param(two_heif_pictures, "pages", id="HEIC pictures"),
        pytest.param(with_unknown_map, "gain_map", id="unknown gain map"),
        pytest.param(lambda: two_pictures("TIFF", tiffinfo={254: 1}), None, id="TIFF preview"),
        pytest.param(lambda: two_pictures("MPO"), None, id="JPEG preview"),
    ],
)
async def test_further_pictures_reach_no_rendition_and_only_a_gain_map_holds(
    make: Callable[[], bytes], unchecked: str | None
) -> None:
    run = Run(make(), detectors=["unsafe"])
    moderation = await run.verdict()
    assert run.photo.detection.unchecked == ([unchecked] if unchecked else ())
    if unchecked == "gain_map":
        assert moderation.verdict is Verdict.REVIEW
        assert moderation.reason == "detection did not check: gain_map"
    else:
        assert moderation.verdict is Verdict.PASSED
    assert run.file("shown").count(b"\xff\xd8\xff") == 1
    with Image.open(io.BytesIO(run.file("shown"))) as shown:
        assert np.abs(np.asarray(shown, int) - np.asarray(small(decoy()))).mean() < 4


async def test_animation_erases_colours_of_invisible_pixels() -> None:
    first = small(portrait()).convert("RGBA")
    first.putalpha(Image.frombytes("L", first.size, b"\xff" * 64 + bytes(62 * 64) + b"\xff" * 64))
    second = first.transpose(Image.Transpose.FLIP_LEFT_RIGHT)
    run = Run(save(first, save_all=True, append_images=[second]), WEBP | {"animation": "all"})
    await run.through(RESIZE)
    with Image.open(io.BytesIO(run.file("shown"))) as animation:
        for frame in range(2):
            animation.seek(frame)
            assert np.asarray(animation.convert("RGBA"))[16:48, :, :3].std() < 8


def test_frames_of_every_publishable_animation_fit_into_memory() -> None:
    """Otherwise a small rendition could play frames that detection has skipped."""
    assert MAX_FRAMES * FRAME_SIDE**2 <= MAX_HELD_PIXELS


def head() -> Image.Image:
    """Return the top of the portrait, which is searched for faces in less than half the time."""
    return portrait().crop((0, 0, 640, 280))


def has_face(picture: Image.Image | None) -> bool:
    assert picture is not None
    return bool(faces_to_hide(picture.convert("RGB"), 0.9).faces)


BLUR: dict[str, Any] = {"detectors": ["faces"], "blur_faces": ["shown"]}


@pytest.mark.slow
async def test_face_in_gain_map_is_blurred_in_copy_and_its_sizes() -> None:
    run = Run(hidden_in_gain_map(head()), **BLUR)
    photo = await run.through()
    assert has_face(stored_gain_map(run.file("shown")))
    assert photo.facts(DETECT)["blurred"]["shown"] >= 1
    sized = sized_picture(photo, Size(width=640), "jpeg")
    assert sized is not None
    source = {ORIGINAL: run.blobs.data[sized.source.key]}
    (made,) = (await run_one(run.executor, source, Step(RESIZE, sized.parameters))).pictures
    for data in (run.file("shown-blurred"), made.data):
        assert not has_face(stored_gain_map(data))


@pytest.mark.slow
async def test_face_drawn_in_grey_alpha_is_blurred() -> None:
    run = Run(drawn_in_alpha(head()), PNG, **BLUR)
    await run.through()
    with Image.open(io.BytesIO(run.file("shown-blurred"))) as blurred:
        assert not has_face(on_background(blurred, "black"))
