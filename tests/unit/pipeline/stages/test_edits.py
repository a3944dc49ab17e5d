"""Renditions of an edited photo show its edit, and nothing that was cropped away."""

import io
from base64 import b64decode
from itertools import product

import numpy as np
import pytest
import pyvips
from PIL import Image, ImageSequence

from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.stage import Subject
from photo_pipeline.errors import InvalidPresetError
from photo_pipeline.imaging.decode.opening import open_noted, open_upright
from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from photo_pipeline.pipeline.stages import load, load_all
from support.hdr_photos import brightest, gain_map, phone_photo, stored_gain_map, with_gain_map
from support.paths import SAMPLES
from support.pictures import as_stored, gaussian_noise, save

GOLDEN = SAMPLES.parent / "tests" / "golden"
FILES = sorted(p.name for p in GOLDEN.iterdir() if p.suffix not in {".py", ".md", ".json"})
RESIZE, DETECT = load("resize"), load("detect")
LOSSLESS = {"name": "x", "longest_side": 2000, "format": "png", "effort": 0}
CROP = (0.125, 0.25, 0.5, 0.625)
TURNS = list(product((False, True), (0, 90, 180, 270)))


def _resize(data, edit, *renditions, **table):
    preset = RESIZE.typed({"sizes": [], "renditions": renditions or [LOSSLESS], **table})
    parameters = RESIZE.for_photo(preset, Subject(edit=edit))
    return RESIZE.transform({"original": data}, parameters)


def _pixels(data):
    with Image.open(io.BytesIO(data)) as image:
        return np.asarray(image.convert("RGB"), int)


def _by_libvips(data, edit):
    image = pyvips.Image.new_from_buffer(data, "").autorot()
    image = (image.fliphor() if edit.flip else image).rot(f"d{edit.rotate}")
    sides = (image.width, image.height) * 2
    box = (
        round(share * side) for share, side in zip(edit.crop or (0, 0, 1, 1), sides, strict=True)
    )
    return image.crop(*box)


@pytest.mark.slow
@pytest.mark.parametrize("orientation", range(1, 9))
def test_edits_equal_those_of_libvips(orientation):
    data = (GOLDEN / f"jpeg{f'-turn-{orientation}' if orientation > 1 else ''}.jpg").read_bytes()
    for (flip, rotate), crop in product(TURNS, (None, CROP)):
        edit = PhotoEdit(flip=flip, rotate=rotate, crop=crop)
        ours, theirs = (
            _pixels(_resize(data, edit).pictures[0].data),
            _by_libvips(data, edit).numpy(),
        )
        assert ours.shape == theirs.shape, edit
        assert np.abs(ours - theirs).max() <= 1, edit


@pytest.mark.slow
@pytest.mark.parametrize("crop", [None, (0.5, 0.25, 0.125, 0.125)])
def test_small_renditions_of_a_large_jpeg_keep_their_detail(crop):
    exif = Image.Exif()
    exif[0x0112] = 6
    noise = gaussian_noise((1600, 1200) if crop else (200, 150), 40).resize((1600, 1200))
    data = save(as_stored(noise.convert("RGB"), 6), "JPEG", quality=95, exif=exif)
    edit = PhotoEdit(rotate=270, crop=crop)
    (made,) = _resize(data, edit, LOSSLESS | {"longest_side": 200}).pictures
    expected = _by_libvips(data, edit).thumbnail_image(200).numpy()
    assert (made.width, made.height) == (150, 200)
    assert np.corrcoef(_pixels(made.data).ravel(), expected.ravel())[0, 1] > 0.95


@pytest.mark.parametrize("name", FILES)
def test_every_format_is_edited_like_its_upright_picture(name):
    data = (GOLDEN / name).read_bytes()
    turned = np.rot90(np.asarray(open_upright(data).convert("RGBA"))[:, ::-1], -1)
    height, width = turned.shape[:2]
    expected = turned[
        round(height / 4) : round(height * 7 / 8), round(width / 8) : round(width * 5 / 8)
    ]
    edited = open_noted(data, edit=PhotoEdit(flip=True, rotate=90, crop=CROP)).image
    assert np.array_equal(np.asarray(edited.convert("RGBA")), expected)


def test_crop_of_a_fax_has_square_pixels():
    fax = Image.new("L", (200, 100), "white")
    fax.paste(0, (0, 0, 200, 50))
    output = _resize(save(fax, "TIFF", dpi=(200, 100)), PhotoEdit(rotate=90, crop=(0.5, 0, 0.5, 1)))
    assert _pixels(output.pictures[0].data).shape == (200, 100, 3)
    assert _pixels(output.pictures[0].data).max() == 0


def _framed(size, inside, outside, mode="RGB"):
    """Return a picture whose upper right quarter has the colour *inside*."""
    image = Image.new(mode, size, outside)
    image.paste(inside, (size[0] // 2, 0, size[0], size[1] // 2))
    return image


QUARTER = PhotoEdit(rotate=90, crop=(0.5, 0.5, 0.5, 0.5))  # the upper right one of the original


def test_nothing_outside_the_crop_bleeds_into_renditions_or_placeholder():
    data = save(_framed((600, 400), (0, 0, 0, 255), (255, 0, 0, 128), "RGBA"))
    square = {"name": "square", "width": 50, "height": 50, "fit": "fill", "format": "png"}
    output = _resize(data, QUARTER, LOSSLESS | {"longest_side": 70}, square)
    placeholder = b64decode(output.facts["placeholder"].partition(",")[2])
    assert [_pixels(each.data).max() for each in output.pictures] == [0, 0]
    assert _pixels(placeholder).max() <= 2
    assert (output.facts["width"], output.facts["height"]) == (200, 300)
    assert "transparent" not in output.facts


def test_every_frame_of_an_animation_is_edited():
    first, *others = (_framed((80, 40), (0, 0, blue), "red") for blue in (0, 120, 240))
    data = save(first, "GIF", save_all=True, append_images=others, duration=50)
    moving = {"name": "x", "longest_side": 80, "format": "webp", "animation": "all"}
    with Image.open(io.BytesIO(_resize(data, QUARTER, moving).pictures[0].data)) as made:
        frames = [np.asarray(each.convert("RGB"), int) for each in ImageSequence.Iterator(made)]
    assert [each.shape for each in frames] == [(40, 20, 3)] * 3
    assert max(each[..., 0].max() for each in frames) < 10
    assert [each[..., 2].mean() for each in frames] == pytest.approx([0, 120, 240], abs=6)


@pytest.mark.slow
def test_gain_map_is_cropped_and_rotated_with_its_photo():
    jpeg = {"name": "x", "longest_side": 640, "format": "jpeg"}
    data = with_gain_map(Image.new("RGB", (1408, 1024), "grey"), _framed((352, 256), 0, 255, "L"))
    gains = stored_gain_map(_resize(data, QUARTER, jpeg).pictures[0].data)
    assert gains.height > gains.width
    assert np.asarray(gains).max() < 5
    phone = phone_photo(gain_map(6), orientation=6)
    x, y = brightest(_resize(phone, None, jpeg).pictures[0].data)
    turned = _resize(phone, PhotoEdit(flip=True, rotate=90), jpeg).pictures[0].data
    assert brightest(turned) == pytest.approx((1 - y, 1 - x), abs=0.02)


def test_edited_panorama_is_no_sphere():
    xmp = (
        b'<x:xmpmeta xmlns:x="adobe:ns:meta/">'
        b'<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">'
        b'<rdf:Description xmlns:GPano="http://ns.google.com/photos/1.0/panorama/" '
        b'GPano:ProjectionType="equirectangular"/></rdf:RDF></x:xmpmeta>'
    )
    data = save(Image.new("RGB", (200, 100), "teal"), "JPEG", xmp=xmp)
    edits = (None, PhotoEdit(rotate=90), QUARTER)
    outputs = [_resize(data, edit, metadata={"keep": ["panorama"]}) for edit in edits]
    kept = ["projection" in read_metadata(each.pictures[0].data).fields for each in outputs]
    assert kept == [True, False, False]


def test_crop_keeps_at_least_one_pixel():
    output = _resize(save(Image.new("RGB", (30, 20))), PhotoEdit(crop=(1, 0.5, 1e-9, 1e-9)))
    assert (output.pictures[0].width, output.pictures[0].height) == (1, 1)


@pytest.mark.slow
def test_part_of_a_face_in_a_crop_is_blurred():
    original = (SAMPLES / "astronaut.jpg").read_bytes()
    edit = PhotoEdit(crop=(0.3, 0.17, 0.13, 0.06))  # one eye
    inputs = {"original": original, "x": _resize(original, edit).pictures[0].data}
    preset = DETECT.typed({"rendition": "x", "detectors": ["faces"], "blur_faces": ["x"]})
    assert DETECT.transform({"x": inputs["x"]}, preset).facts["blurred"] == {"x": 0}
    parameters = DETECT.for_photo(preset, Subject(edit=edit))
    (blurred,) = DETECT.transform(inputs, parameters).pictures
    before, after = (_pixels(data).mean(axis=2) for data in (inputs["x"], blurred.data))
    eye = np.s_[:, -before.shape[1] // 3 :]
    assert np.abs(np.diff(after[eye])).mean() < np.abs(np.diff(before[eye])).mean() / 4
    assert not DETECT.check(inputs, {blurred.name: blurred.data}, parameters)[
        blurred.name
    ].violations()


@pytest.mark.parametrize("stage", [RESIZE, DETECT], ids=["resize", "detect"])
def test_parameters_of_unedited_photos_have_no_edit(stage):
    assert "edit" not in stage.for_photo(stage.typed({}), Subject()).model_dump(mode="json")


def test_preset_cannot_have_an_edit():
    with pytest.raises(InvalidPresetError, match="belongs to one photo"):
        make_presets({"default": {"resize": {"edit": {"rotate": 90}}}}, load_all())
