"""``resize.wide_gamut`` keeps Display P3 through all stages, and changes nothing else."""

import io
import zlib
from base64 import b64decode, b64encode
from hashlib import sha256
from typing import Any

import numpy as np
import pytest
from PIL import Image

from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.sizes.on_demand import Size, SizedPicture
from photo_pipeline.domain.values.receipt import Receipt
from photo_pipeline.domain.values.stage import ORIGINAL, Output
from photo_pipeline.imaging.checks.colour_profile import PNG_PREFIX, is_our_profile
from photo_pipeline.imaging.checks.fidelity import Made, Reference
from photo_pipeline.imaging.checks.receipts import Expected, receipts
from photo_pipeline.imaging.containers.blocks import Block, BlockKind
from photo_pipeline.imaging.decode.colour import Gamut
from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import DISPLAY_P3_PROFILE
from photo_pipeline.imaging.decode.jpeg.strips import strips
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.encode import WRITTEN, encode
from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from photo_pipeline.pipeline.stages import detect, resize, watermark
from support.codes import code
from support.dng import dng
from support.hdr_photos import gain_map, stored_gain_map, xmp
from support.paths import ROOT, SAMPLES
from support.pictures import gaussian_noise, save
from support.pipeline import make_photo
from support.renditions import slot_with
from support.wide_gamut import (
    PATCHES,
    display_p3,
    in_merged_colours,
    p3_to_srgb,
    patch_centres,
    patches,
    srgb_profile,
)

GOLDEN = ROOT / "tests" / "golden"
SECRET = b"SERIAL-0042!"
UPLOAD_PROFILE = display_p3() + SECRET
SRGB_RED = (234, 51, 35)  # in Display P3, as in CSS Color 4
SMALL = (200, 150)


def upload(picture: Image.Image, format_: str = "PNG", **options: Any) -> bytes:
    return save(picture, format_, icc_profile=UPLOAD_PROFILE, **options)


def resized(original: bytes, *, wide_gamut: bool = True, **rendition: Any) -> Output:
    """Make the rendition "r", and check it again as ``verify`` does."""
    parameters = resize.ResizeParameters(
        sizes=(), renditions=[{"name": "r", "width": 800} | rendition], wide_gamut=wide_gamut
    )
    output = resize.resize({ORIGINAL: original}, parameters)
    stored = {"r": output.pictures[0].data}
    assert resize.check({ORIGINAL: original}, stored, parameters)["r"].violations() == ()
    return output


def rendition_of(original: bytes, **options: Any) -> bytes:
    return resized(original, **options).pictures[0].data


def copy_by(stage: Any, inputs: dict[str, bytes], parameters: Any) -> bytes:
    """Return the copy that *stage* makes, and check it again as ``verify`` does."""
    (copy,) = stage.STAGE.transform(inputs, parameters).pictures
    assert stage.check(inputs, {copy.name: copy.data}, parameters)[copy.name].violations() == ()
    return copy.data


def watermarked(data: bytes, name: str = "r", **style: Any) -> bytes:
    parameters = watermark.WatermarkParameters(renditions=[name], **{"text": "© Example", **style})
    return copy_by(watermark, {name: data}, parameters)


def profile_of(data: bytes) -> bytes | None:
    return Image.open(io.BytesIO(data)).info.get("icc_profile") or None


def values(data: bytes) -> Image.Image:
    return Image.open(io.BytesIO(data)).convert("RGB")


def distance(one: Any, other: Any) -> int:
    return int(np.abs(np.array(one, int) - np.array(other, int)).max())


def assert_keeps_patches(data: bytes, levels: int = 3) -> None:
    assert profile_of(data) == DISPLAY_P3_PROFILE
    assert SECRET not in data
    picture = values(data)
    assert distance(list(map(picture.getpixel, patch_centres(picture.size))), PATCHES) <= levels


def test_the_profile_never_changes() -> None:
    """Stored renditions are recognised by its bytes."""
    assert sha256(DISPLAY_P3_PROFILE).hexdigest()[:16] == "015d0cd21bff16d2"


@pytest.mark.slow
@pytest.mark.parametrize("format_", WRITTEN)
def test_renditions_and_watermarked_copies_keep_saturated_colours(format_: str) -> None:
    rendition = rendition_of(upload(patches((400, 400))), format=format_, quality=90)
    assert_keeps_patches(rendition)
    assert_keeps_patches(watermarked(rendition), levels=6)  # encoded twice


@pytest.mark.slow
def test_blurred_copy_keeps_saturated_colours() -> None:
    rendition = rendition_of(upload(patches((400, 400))), format="jpeg")
    parameters = detect.DetectParameters(rendition="r", detectors=["faces"], blur_faces=["r"])
    assert_keeps_patches(copy_by(detect, {"r": rendition}, parameters))


def test_default_is_srgb_and_is_not_stored() -> None:
    rendition = rendition_of(upload(patches(SMALL)), wide_gamut=False, format="png")
    assert profile_of(rendition) is None
    red, other_red, *_ = map(values(rendition).getpixel, patch_centres(SMALL))
    assert red == other_red == (255, 0, 0)
    assert "wide_gamut" not in resize.ResizeParameters(wide_gamut=False).model_dump()


@pytest.mark.parametrize(
    ("mode", "profile"),
    [
        ("RGB", None),
        ("RGB", srgb_profile()),
        ("RGB", b"damaged"),
        ("L", display_p3()),
        ("CMYK", display_p3()),
    ],
    ids=["none", "srgb", "damaged", "grey", "cmyk"],
)
def test_other_uploads_give_the_same_bytes(mode: str, profile: bytes | None) -> None:
    original = save(patches(SMALL).convert(mode), "JPEG", icc_profile=profile)
    assert rendition_of(original) == rendition_of(original, wide_gamut=False)


@pytest.mark.slow
def test_uploaded_rendition_does_not_override_the_preset() -> None:
    original = rendition_of(upload(patches()), format="jpeg")
    assert profile_of(rendition_of(original, wide_gamut=False)) is None
    copy = watermarked(original, ORIGINAL)
    assert profile_of(copy) is None
    assert distance(values(copy).getpixel((400, 90)), p3_to_srgb(PATCHES[1])) <= 3


@pytest.mark.parametrize("name", ["icc-adobe.png", "icc-prophoto.png"])
def test_other_wide_profiles_are_converted(name: str) -> None:
    profile = profile_of((GOLDEN / name).read_bytes())
    picture = Image.new("RGB", (2, 1), (150, 120, 100))
    picture.putpixel((1, 0), (0, 255, 0))
    original = save(picture, icc_profile=profile)
    rendition = rendition_of(original, format="png")
    assert profile_of(rendition) == DISPLAY_P3_PROFILE
    muted, green = (values(rendition).getpixel((x, 0)) for x in (0, 1))
    assert distance(p3_to_srgb(muted), open_upright(original).getpixel((0, 0))) <= 2
    assert green[0] == 0, "the green of sRGB has 117"


def test_dng_keeps_the_gamut_of_its_preview() -> None:
    picture = patches((400, 400))
    original = dng(picture, previews=[upload(picture, "JPEG", quality=95)])
    assert_keeps_patches(rendition_of(original, format="png"))


def test_jpeg_that_is_compressed_again_keeps_the_profile() -> None:
    original = upload(patches(), "JPEG", quality=80, optimize=True)
    rendition = rendition_of(original)
    assert len(rendition) <= len(original)
    assert_keeps_patches(rendition)


@pytest.mark.parametrize("format_", ["auto", "png"])
def test_padded_graphic_keeps_its_colours(format_: str) -> None:
    graphic = patches((400, 400)).crop((0, 0, 400, 200))
    rendition = rendition_of(upload(graphic), format=format_, width=300, height=300, fit="fill")
    assert profile_of(rendition) == DISPLAY_P3_PROFILE
    assert values(rendition).getpixel((150, 150)) == PATCHES[2]


def test_every_frame_of_an_animation_keeps_its_colours() -> None:
    first, *others = (Image.new("RGB", SMALL, colour) for colour in PATCHES)
    original = upload(first, save_all=True, append_images=others, duration=50)
    rendition = rendition_of(original, format="webp", animation="all", quality=95)
    for data in (rendition, watermarked(rendition)):
        assert profile_of(data) == DISPLAY_P3_PROFILE
        animation = Image.open(io.BytesIO(data))
        for number, colour in enumerate(PATCHES):
            animation.seek(number)
            assert distance(animation.convert("RGB").getpixel((20, 20)), colour) <= 3


def test_hdr_jpeg_keeps_gain_map_texts_and_colours() -> None:
    exif = Image.Exif()
    exif[0x8298] = "(c) Example"
    original = upload(patches(), "JPEG", quality=95, exif=exif, xmp=xmp()) + gain_map()
    rendition = rendition_of(original, quality=90)
    for data in (rendition, watermarked(rendition)):
        assert_keeps_patches(data)
        assert stored_gain_map(data) is not None
        assert read_metadata(data).fields["copyright"] == "(c) Example"


def test_watermark_encodes_only_its_rows() -> None:
    rendition = rendition_of(upload(patches()), format="jpeg")
    before, after = strips(rendition), strips(watermarked(rendition))
    assert before is not None
    assert after is not None
    assert before.joined(range(30)) == after.joined(range(30))


@pytest.mark.slow
@pytest.mark.parametrize("format_", ["jpeg", "png"])
def test_logo_keeps_its_srgb_colour(format_: str) -> None:
    logo = b64encode(save(Image.new("RGB", (100, 100), "red"))).decode()
    style = {"image": logo, "opacity": 1, "contrast": 1, "position": "centre", "scale": 0.3}
    copy = watermarked(rendition_of(upload(patches()), format=format_), **style)
    assert distance(values(copy).getpixel((400, 300)), SRGB_RED) <= 3


def test_background_keeps_its_srgb_colour() -> None:
    picture = patches(SMALL).convert("RGBA")
    picture.paste((0, 0, 0, 0), (0, 0, 64, 64))
    on_red = {"format": "jpeg", "background": "red"}
    rendition = rendition_of(upload(picture), **on_red)
    copy = watermarked(rendition_of(upload(picture), format="png"), encoding=on_red)
    for data in (rendition, copy):
        assert distance(values(data).getpixel((24, 24)), SRGB_RED) <= 3
    assert Gamut.P3.from_srgb("#ffffff") == "#ffffff"


def test_placeholder_and_dominant_colours_are_srgb() -> None:
    colour = (200, 100, 50)
    output = resized(upload(Image.new("RGB", SMALL, colour)), format="png")
    placeholder = b64decode(output.facts["placeholder"].partition(",")[2])
    assert profile_of(placeholder) is None
    assert distance(values(placeholder).getpixel((4, 4)), p3_to_srgb(colour)) <= 3
    (dominant,) = detected(output.pictures[0].data)["colours"]
    assert distance(list(bytes.fromhex(dominant["hex"][1:])), p3_to_srgb(colour)) <= 3


def test_on_demand_size_gets_the_parameter_outside_its_hash() -> None:
    (source,) = slot_with("resize", ["640"]).renditions

    def sized(parameters: dict[str, bool]) -> SizedPicture:
        photo = make_photo(preset=Preset(name="p", version="1", stages={"resize": parameters}))
        return SizedPicture(photo=photo, size=Size(320), source=source, format="avif")

    wide, usual = sized({"wide_gamut": True}), sized({})
    assert wide.parameters == {**usual.parameters, "wide_gamut": True}
    assert wide.sha256 == usual.sha256


# --- receipts --------------------------------------------------------------------------------


def receipt_of(data: bytes, gamut: Gamut) -> Receipt:
    made = Made(data, Reference(patches(SMALL)))
    return receipts({"r": Expected(made, read_metadata(b""), {}, gamut)})["r"]


@pytest.mark.parametrize("format_", WRITTEN)
def test_receipt_demands_exactly_the_expected_profile(format_: str) -> None:
    picture = patches(SMALL)
    ours = encode("r", picture, Encoding(format=format_), gamut=Gamut.P3).data
    assert receipt_of(ours, Gamut.P3).violations() == ()
    assert receipt_of(ours, Gamut.SRGB).leaks == ("icc_profile: 1",)
    assert receipt_of(encode("r", picture, Encoding(format=format_)).data, Gamut.P3).deviations
    for profile in (UPLOAD_PROFILE, DISPLAY_P3_PROFILE + SECRET):
        foreign = save(picture, format_.upper(), icc_profile=profile)
        assert receipt_of(foreign, Gamut.P3).leaks == ("icc_profile: 1",)


def test_png_profile_may_have_any_compression_but_no_other_bytes() -> None:
    stream = zlib.compress(DISPLAY_P3_PROFILE, 0)
    assert is_our_profile(Block(BlockKind.ICC, PNG_PREFIX + stream))
    for data in (PNG_PREFIX + stream + SECRET, PNG_PREFIX + SECRET, SECRET + b"\0\0" + stream):
        assert not is_our_profile(Block(BlockKind.ICC, data))


# --- detection -------------------------------------------------------------------------------


def detected(rendition: bytes, original: bytes | None = None, **options: Any) -> Any:
    inputs = {"r": rendition} | ({ORIGINAL: original} if original else {})
    parameters = detect.DetectParameters(rendition="r", detectors=["codes"], **options)
    return detect.detect(inputs, parameters).facts


def hidden_code() -> Image.Image:
    return in_merged_colours(code("hidden"))


def test_detector_sees_a_code_that_srgb_merges() -> None:
    original = upload(hidden_code())
    assert [found["text"] for found in detected(rendition_of(original))["codes"]] == ["hidden"]
    clipped = rendition_of(original, wide_gamut=False)
    assert detected(clipped)["codes"] == []
    assert detected(clipped, original, review_codes=True)["flags"], "the original shows it"


@pytest.mark.parametrize("wide_gamut", [False, True])
def test_analysed_original_has_the_gamut_of_the_renditions(wide_gamut: bool) -> None:
    photo = make_photo(preset=Preset(name="p", stages={"resize": {"wide_gamut": wide_gamut}}))
    preset = detect.DetectParameters(rendition=ORIGINAL, detectors=["codes"])
    parameters = detect.STAGE.for_photo(preset, photo.subject)
    facts = detect.detect({ORIGINAL: upload(hidden_code())}, parameters).facts
    assert bool(facts["codes"]) == wide_gamut


def test_code_in_a_later_frame_is_flagged() -> None:
    second = hidden_code()
    first = gaussian_noise(second.size, 10).convert("RGB")
    original = upload(first, save_all=True, append_images=[second], duration=50)
    (found,) = detected(rendition_of(original), original, review_codes=True)["codes"]
    assert (found["text"], found["view"]) == ("hidden", "frame_2")


def test_hashes_of_the_picture_and_its_views_do_not_depend_on_the_preset() -> None:
    """Its Display P3 values show a photo, of which sRGB leaves only the lower half."""
    picture = open_upright((SAMPLES / "cat-small.jpg").read_bytes(), 200)
    picture.paste(in_merged_colours(picture).crop((0, 0, picture.width, picture.height // 2)))
    original = upload(picture, save_all=True, append_images=[picture.rotate(180)], duration=50)
    wide, usual = (
        detected(rendition_of(original, format="png", wide_gamut=wide_gamut), original)
        for wide_gamut in (True, False)
    )
    assert len(wide["views"]) == 2
    for fact in ("dct_hash", "perceptual_hash", "views"):
        assert wide[fact] == usual[fact]
