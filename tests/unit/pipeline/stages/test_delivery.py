"""The rendition ``delivery`` has the photo's full size, and no private metadata."""

import io
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from PIL import ExifTags, Image
from PIL.PngImagePlugin import putchunk
from PIL.TiffImagePlugin import IFDRational

from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.domain.presets.stored import watermarked_sources
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.stage import DELIVERY, ORIGINAL, Picture
from photo_pipeline.errors import InvalidPresetError
from photo_pipeline.imaging.containers.jpeg_segments import EOI
from photo_pipeline.imaging.decode.colour import Gamut
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.pipeline.stages import load_all
from photo_pipeline.pipeline.stages.resize import STAGE, check
from support.exiftool import seen_in_each
from support.hdr_photos import phone_photo, with_segment
from support.metadata_samples import plant
from support.paths import SAMPLES
from support.pictures import save

SECRET = b"Smith family"
PHOTO = Image.open(SAMPLES / "astronaut.jpg").convert("RGB").resize((240, 160))
PLAIN = save(PHOTO, "JPEG")


def parameters(**values: Any) -> ResizeParameters:
    return ResizeParameters(sizes=(64,), delivery=True, **values)


def deliver(original: bytes, **values: Any) -> Picture:
    """Return the rendition, which the check of ``verify`` must accept too."""
    *_, picture = STAGE.transform({ORIGINAL: original}, parameters(**values)).pictures
    receipts = check({ORIGINAL: original}, {DELIVERY: picture.data}, parameters(**values))
    assert picture.name == DELIVERY
    assert receipts[DELIVERY] == picture.receipt
    assert not receipts[DELIVERY].violations()
    return picture


def segment(marker: int, payload: bytes) -> bytes:
    return bytes((0xFF, marker)) + (len(payload) + 2).to_bytes(2, "big") + payload


def with_exif(tags: dict[int, Any]) -> bytes:
    exif = Image.Exif()
    exif.update({ExifTags.Base.HostComputer: SECRET.decode(), **tags})
    return save(PHOTO, "JPEG", exif=exif)


def with_comment_between_scans() -> bytes:
    before, marker, last_scan = save(PHOTO, "JPEG", progressive=True).rpartition(b"\xff\xda")
    return before + segment(0xFE, SECRET) + marker + last_scan


def with_jfif_thumbnail() -> bytes:
    thumbnail = b"JFIF\0\1\1\0\0\1\0\1" + b"\2\2" + SECRET
    return PLAIN[:2] + segment(0xE0, thumbnail) + PLAIN[20:]


def sample(name: str) -> Callable[[], bytes]:
    return (SAMPLES / name).read_bytes


JPEGS: dict[str, Callable[[], bytes]] = {
    "position": sample("coffee-gps.jpg"),
    "rotated": sample("dogs-orientation-6.jpg"),
    "mirrored": lambda: with_exif({ExifTags.Base.Orientation: 5}),
    "profile": sample("brushes-display-p3.jpg"),
    "Adobe RGB in EXIF": lambda: with_exif({ExifTags.IFD.Exif: {ExifTags.Base.ColorSpace: 2}}),
    "grey": sample("photographer-gray.jpg"),
    "CMYK": lambda: save(PHOTO.convert("CMYK"), "JPEG", comment=SECRET),
    "RGB": lambda: save(PHOTO, "JPEG", keep_rgb=True),
    "restarts": lambda: save(PHOTO, "JPEG", restart_marker_blocks=3),
    "progressive": with_comment_between_scans,
    "gain map": phone_photo,
    "thumbnail": with_jfif_thumbnail,
    "trailer": lambda: PLAIN + SECRET + PLAIN,
    "unknown segment": lambda: with_segment(PLAIN, segment(0xE7, SECRET)),
    "stray bytes": lambda: PLAIN[:20] + SECRET + PLAIN[20:],
    "no end marker": lambda: PLAIN.removesuffix(EOI),
}


@pytest.mark.parametrize("kind", JPEGS)
def test_jpeg_keeps_its_pixels_and_nothing_private(kind: str) -> None:
    original = JPEGS[kind]()

    picture = deliver(original)

    complete = original + EOI
    assert Image.open(io.BytesIO(picture.data)).tobytes() == (
        Image.open(io.BytesIO(complete)).tobytes()
    )
    displayed = open_upright(complete)
    assert open_upright(picture.data) == displayed
    assert (picture.width, picture.height) == displayed.size
    assert SECRET not in picture.data
    assert picture.data.count(b"\xff\xd8\xff") == 1, "a further picture"
    assert picture.data.endswith(EOI)
    assert ExifTags.IFD.GPSInfo not in Image.open(io.BytesIO(picture.data)).getexif()


def test_jpeg_is_encoded_if_only_its_exif_gives_the_shape_of_its_pixels() -> None:
    fax = with_exif({ExifTags.Base.XResolution: 200, ExifTags.Base.YResolution: 100})

    image = Image.open(io.BytesIO(deliver(fax).data))

    assert (image.size, image.info["dpi"]) == ((240, 320), (200, 200))


@pytest.mark.parametrize(
    ("format_", "is_transparent", "expected"),
    [
        ("PNG", False, "png"),
        ("WEBP", True, "png"),
        ("WEBP", False, "jpeg"),
        ("TIFF", False, "jpeg"),
    ],
)
def test_other_formats_are_encoded(format_: str, is_transparent: bool, expected: str) -> None:
    image = PHOTO.copy()
    if is_transparent:
        image.putalpha(128)

    picture = deliver(save(image, format_))

    assert (picture.format, picture.width, picture.height) == (expected, *PHOTO.size)


def test_cover_and_edit_apply() -> None:
    edit = PhotoEdit(cover=((0, 0, 1, 0.5),), rotate=90)

    image = Image.open(io.BytesIO(deliver(PLAIN, edit=edit).data))

    assert image.size == (160, 240)
    darkest, brightest = image.convert("L").crop((90, 0, 160, 240)).getextrema()
    assert brightest - darkest < 8
    assert (
        image.quantization == Image.open(io.BytesIO(save(PHOTO, "JPEG", quality=95))).quantization
    )


RED_P3 = Image.new("RGB", (96, 64), (250, 20, 10))  # sRGB lacks this red


@pytest.mark.parametrize(
    ("format_", "edit"), [("TIFF", None), ("PNG", None), ("JPEG", PhotoEdit(rotate=90))]
)
def test_encoded_photo_keeps_its_wide_colours(format_: str, edit: PhotoEdit | None) -> None:
    original = save(RED_P3, format_, icc_profile=Gamut.P3.profile)

    image = Image.open(io.BytesIO(deliver(original, edit=edit).data))

    assert image.info["icc_profile"] == Gamut.P3.profile
    assert image.getpixel((9, 9)) == pytest.approx(RED_P3.getpixel((9, 9)), abs=3)


def resolution_exif(resolution: float, unit: int = 2) -> Image.Exif:
    exif = Image.Exif()
    exif[ExifTags.Base.XResolution] = exif[ExifTags.Base.YResolution] = resolution
    exif[ExifTags.Base.ResolutionUnit] = unit
    return exif


def without_jfif(jpeg: bytes) -> bytes:
    return jpeg[:2] + jpeg[20:]


AT_300_DPI: dict[str, Callable[[], bytes]] = {
    "JFIF": lambda: save(PHOTO, "JPEG", dpi=(300, 300), exif=resolution_exif(72)),
    "EXIF": lambda: without_jfif(save(PHOTO, "JPEG", exif=resolution_exif(300))),
    "EXIF, and JFIF without a unit": lambda: save(PHOTO, "JPEG", exif=resolution_exif(300)),
    "centimetres": lambda: save(PHOTO, "JPEG", exif=resolution_exif(118.11, unit=3)),
    "grey": lambda: save(PHOTO.convert("L"), "JPEG", exif=resolution_exif(300)),
    "PNG": lambda: save(PHOTO, "PNG", dpi=(300, 300)),
    "TIFF": lambda: save(PHOTO, "TIFF", dpi=(300, 300)),
    "oblong pixels": lambda: save(PHOTO, "TIFF", dpi=(150, 300)),
    "WebP": lambda: save(PHOTO, "WEBP", exif=resolution_exif(300)),
}


@pytest.mark.parametrize("kind", AT_300_DPI)
@pytest.mark.parametrize("edit", [None, PhotoEdit(rotate=90)], ids=["unedited", "rotated"])
def test_print_resolution_is_kept(kind: str, edit: PhotoEdit | None) -> None:
    image = Image.open(io.BytesIO(deliver(AT_300_DPI[kind](), edit=edit).data))

    assert image.info["dpi"] == pytest.approx((300, 300), abs=0.01)
    assert not image.getexif()


@pytest.mark.parametrize("mode", ["RGB", "CMYK"])
def test_jpeg_that_must_not_have_jfif_keeps_its_resolution_in_exif(mode: str) -> None:
    original = save(PHOTO.convert(mode), "JPEG", keep_rgb=True, exif=resolution_exif(300))

    image = Image.open(io.BytesIO(deliver(original).data))

    assert "jfif" not in image.info
    assert image.info["dpi"] == (300, 300)
    assert image.tobytes() == Image.open(io.BytesIO(original)).tobytes()


WITHOUT_RESOLUTION: dict[str, Callable[[], bytes]] = {
    "EXIF without it": lambda: with_exif({}),
    "no unit": lambda: save(PHOTO, "JPEG", exif=resolution_exif(300, unit=1)),
    "zero": lambda: save(PHOTO, "JPEG", exif=resolution_exif(0)),
    "not a number": lambda: save(PHOTO, "JPEG", exif=resolution_exif(IFDRational(0, 0))),
    "too high": lambda: save(PHOTO, "TIFF", dpi=(100_000, 100_000)),
    "TIFF": lambda: save(PHOTO, "TIFF"),
}


@pytest.mark.parametrize("kind", WITHOUT_RESOLUTION)
@pytest.mark.parametrize("edit", [None, PhotoEdit(rotate=90)], ids=["unedited", "rotated"])
def test_print_resolution_is_not_invented(kind: str, edit: PhotoEdit | None) -> None:
    image = Image.open(io.BytesIO(deliver(WITHOUT_RESOLUTION[kind](), edit=edit).data))

    assert image.info["jfif_unit"] == 0


def test_check_finds_bytes_after_the_resolution_of_a_png() -> None:
    original = save(PHOTO, "PNG")
    chunk = io.BytesIO()
    putchunk(chunk, b"pHYs", bytes(9) + SECRET)
    stored = original[:33] + chunk.getvalue() + original[33:]

    assert check({ORIGINAL: original}, {DELIVERY: stored}, parameters())[DELIVERY].leaks


def test_check_finds_private_metadata_and_another_picture() -> None:
    original = with_exif({})
    other = save(PHOTO.transpose(Image.Transpose.FLIP_LEFT_RIGHT), "JPEG")

    def receipt(stored: bytes) -> Any:
        return check({ORIGINAL: original}, {DELIVERY: stored}, parameters())[DELIVERY]

    assert receipt(original).leaks == ("person: 1",)
    assert receipt(with_exif({ExifTags.Base.YCbCrPositioning: 1})).privacy.found["technical"] == 1
    assert receipt(other).deviations


@pytest.mark.slow
@pytest.mark.parametrize("suffix", ["jpg", "png", "tif"])
def test_exiftool_finds_only_the_kept_groups(tmp_path: Path, suffix: str) -> None:
    original = tmp_path / f"original.{suffix}"
    delivered = tmp_path / "delivered"
    delivered.write_bytes(deliver(plant(PHOTO, original), metadata={"keep": ["copyright"]}).data)

    before, after = seen_in_each([original, delivered])

    assert any("GPSLatitude" in tag for tag in before)
    structure = ("SourceFile", "ExifTool", "System", "File", "JFIF", "PNG", "PNG-pHYs", "Composite")
    found = {tag for tag in after if tag.partition(":")[0] not in structure}
    assert found == {"IFD0:Copyright", "XMP-dc:Rights"}


def test_presets_without_the_key_keep_their_parameters() -> None:
    assert "delivery" not in ResizeParameters().model_dump()


def test_default_watermark_leaves_it_out() -> None:
    table = {"resize": {"sizes": [1280], "delivery": True}}

    preset = make_presets({"shoot": table}, load_all()).named("shoot")

    assert watermarked_sources(preset.stages) == ["1280"]


@pytest.mark.parametrize(
    ("table", "message"),
    [
        ({"watermark": {"renditions": [DELIVERY]}}, "which no stage may read"),
        ({"detect": {"blur_faces": [DELIVERY]}}, "which no stage may read"),
        (
            {"resize": {"delivery": True, "renditions": [{"name": DELIVERY, "longest_side": 9}]}},
            "its own name",
        ),
    ],
)
def test_preset_can_neither_copy_nor_replace_it(table: dict[str, Any], message: str) -> None:
    with pytest.raises(InvalidPresetError, match=message):
        make_presets({"shoot": {"resize": {"delivery": True}} | table}, load_all())
