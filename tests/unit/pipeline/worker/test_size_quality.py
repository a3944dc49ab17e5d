"""A preset's high quality reaches its on-demand sizes, and no size gets a lower quality."""

from io import BytesIO

import pytest
from PIL import Image
from PIL.JpegImagePlugin import get_sampling

from photo_pipeline.domain.photo import Photo, Rendition, StageSlot
from photo_pipeline.domain.presets.encoding import MAX_QUALITY, Encoding
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.sizes.on_demand import Size, sized_picture
from photo_pipeline.domain.rules.sizes.size_sources import sources
from photo_pipeline.imaging.encode import like
from photo_pipeline.pipeline.stages import load_all
from photo_pipeline.pipeline.worker.execution.stage_runner import with_slot
from support.paths import SAMPLES
from support.pipeline import make_photo
from support.size_service import Service

pytestmark = pytest.mark.slow_variants

FORMATS = ("jpeg", "webp", "avif")
USUAL = [None, None, 70]
AS_JPEG_92 = [92, 95, 85]
BLURRED = {"rendition": "640", "blur_faces": ["640-watermarked"]}


def photo_with(table: dict, *formats: str) -> Photo:
    """Return a photo with the rendition 640 and its copies, which have the *formats*."""
    resize = table.get("resize", {})
    sizes = [] if "renditions" in resize else [640]
    stages = {"watermark": False, "detect": False, **table, "resize": {"sizes": sizes, **resize}}
    preset = make_presets({"p": stages}, load_all()).named("p")
    names = ("640", "640-watermarked", "640-watermarked-blurred")
    slots = {}
    for stage, name, format_ in zip(preset.stages, names, formats, strict=False):
        fields = {"content_type": f"image/{format_}", "bytes": 1, "sha256": "0" * 64, "key": name}
        rendition = Rendition(
            name=name, stage=stage, width=640, height=480, format=format_, **fields
        )
        slots[stage] = StageSlot(renditions=(rendition,))
    photo = make_photo(tuple(preset.stages), preset=preset, width=4000, height=3000)
    return photo.model_copy(update={"stages": slots})


def encoding_of(photo: Photo, format_: str, width: int = 480) -> dict:
    picture = sized_picture(photo, Size(width), format_)
    *_, source = sources(picture)
    return source.parameters["renditions"][0]


def qualities(photo: Photo) -> list[int | None]:
    return [encoding_of(photo, format_)["quality"] for format_ in FORMATS]


def rendition_in(format_: str, quality: int) -> dict:
    return {"renditions": [{"name": "640", "width": 640, "format": format_, "quality": quality}]}


@pytest.mark.parametrize(
    ("resize", "format_", "expected"),
    [
        ({}, "jpeg", USUAL),
        ({"quality": 60}, "jpeg", USUAL),
        ({"quality": 82}, "jpeg", USUAL),
        ({"quality": 90}, "jpeg", [90, 94, 81]),
        ({"quality": 92}, "jpeg", AS_JPEG_92),
        ({"quality": 92}, "webp", [88, 92, 77]),  # a cut-out
        ({"quality": 92}, "png", USUAL),
        (rendition_in("avif", 85), "avif", AS_JPEG_92),
        (rendition_in("avif", 65), "avif", [None, 85, 70]),
        (rendition_in("avif", 95), "avif", [95, 95, 95]),
        (rendition_in("jpeg", 70) | {"quality": 92}, "jpeg", USUAL),
    ],
)
def test_size_gets_the_quality_of_its_rendition(resize, format_, expected) -> None:
    photo = photo_with({"resize": resize}, format_)
    photo = with_slot(photo, "resize", facts={"transparent": format_ != "jpeg"})
    assert qualities(photo) == expected


@pytest.mark.parametrize(
    ("quality", "watermark", "detect", "expected"),
    [
        (92, {}, False, AS_JPEG_92),
        (92, {}, BLURRED, AS_JPEG_92),
        (92, {"encoding": {"quality": 70}}, False, USUAL),
        (None, {"encoding": {"quality": 92}}, BLURRED, AS_JPEG_92),
        (None, {"renditions": [{"name": "640", "encoding": {"quality": 92}}]}, False, AS_JPEG_92),
        (70, {}, BLURRED | {"blur_encoding": {"quality": 92}}, AS_JPEG_92),
    ],
)
def test_quality_of_a_copy_overrides_that_of_its_source(quality, watermark, detect, expected):
    table = {"resize": {"quality": quality}, "watermark": watermark, "detect": detect}
    assert qualities(photo_with(table, "jpeg", "jpeg", "jpeg")) == expected


def test_quality_keeps_the_meaning_of_its_own_format() -> None:
    table = {"resize": {"quality": 92}, "watermark": {"encoding": {"format": "avif"}}}
    assert qualities(photo_with(table, "jpeg", "avif")) == AS_JPEG_92


@pytest.mark.parametrize("source_format", FORMATS)
def test_no_quality_lowers_that_of_a_size(source_format: str) -> None:
    for quality in range(1, MAX_QUALITY + 1, 2):
        photo = photo_with({"resize": rendition_in(source_format, quality)}, source_format)
        jpeg, webp, avif = qualities(photo)
        assert min(jpeg or 82, webp or 82) >= 82
        assert avif >= 70


def test_conversion_gets_a_high_quality_too() -> None:
    usual, high = (photo_with({"resize": {"quality": each}}, "jpeg") for each in (None, 92))
    assert encoding_of(usual, "avif", 640)["quality"] is None
    assert encoding_of(high, "avif", 640).items() >= {"quality": 85, "chroma": "4:4:4"}.items()


def test_graphic_stays_lossless() -> None:
    photo = photo_with({"resize": {"quality": 92}}, "webp")
    assert (
        encoding_of(with_slot(photo, "resize", facts={"graphic": True}), "webp")["quality"] is None
    )


def test_quality_is_not_part_of_the_hash() -> None:
    """Stored sizes are found by this hash."""
    photos = (photo_with({"resize": {"quality": each}}, "jpeg") for each in (None, 92))
    assert len({sized_picture(photo, Size(480), "avif").sha256 for photo in photos}) == 1


@pytest.mark.slow
@pytest.mark.parametrize("watermark", [False, {"text": "Ada", "unmarked": "signed"}])
async def test_worker_encodes_sizes_and_crops_at_the_quality(watermark) -> None:
    service = Service()
    data = (SAMPLES / "coffee-gps.jpg").read_bytes()
    resize = {"focal_point": (0.2, 0.5)}
    usual = await service.upload(data, watermark=watermark, **resize)
    high = await service.upload(data, watermark=watermark, quality=92, **resize)
    for name in ("w320", "w240-1x1"):
        jpeg = await service.download(high, f"{name}.jpg")
        assert like(jpeg, Encoding()).quality == 92
        assert get_sampling(Image.open(BytesIO(jpeg))) == 2  # still 4:2:0
        for extension in ("webp", "avif"):
            files = [await service.download(each, f"{name}.{extension}") for each in (usual, high)]
            assert len(files[1]) > 1.3 * len(files[0])
