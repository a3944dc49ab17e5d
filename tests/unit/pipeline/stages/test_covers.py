"""Nothing that ``resize`` and ``detect`` make of a photo depends on what its cover hides."""

import io
from dataclasses import replace

import numpy as np
import pytest
from PIL import Image

from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.stage import Subject
from photo_pipeline.imaging.decode.opening import open_noted, open_upright
from photo_pipeline.imaging.modes import GREY
from photo_pipeline.pipeline.stages import load
from support.codes import photo_with_code
from support.dng import dng
from support.hdr_photos import gain_map, phone_photo, stored_gain_map, with_gain_map
from support.paths import SAMPLES
from support.pictures import as_stored, gaussian_noise, save

GOLDEN = SAMPLES.parent / "tests" / "golden"
FILES = sorted(p.name for p in GOLDEN.iterdir() if p.suffix not in {".py", ".md", ".json"})
RESIZE, DETECT = load("resize"), load("detect")
REGION = (0.5, 0.25, 0.25, 0.25)
COVER = PhotoEdit(cover=(REGION,))
TURNED = PhotoEdit(cover=(REGION,), flip=True, rotate=90, crop=(0.1, 0.1, 0.8, 0.8))
LOSSLESS = {"name": "x", "longest_side": 2000, "format": "png", "effort": 0}
SQUARE = {"name": "square", "width": 24, "height": 24, "fit": "fill", "gravity": "centre"}


def _clouds(size, seed=0):
    channels = [gaussian_noise((16, 12), 60, seed + n).resize(size) for n in range(3)]
    return Image.merge("RGB", channels)


def _pair(image, margin=0):
    """Return *image*, and a copy with noise in REGION, except for *margin* pixels at its edges."""
    left, top, width, height = (
        round(share * side) for share, side in zip(REGION, image.size * 2, strict=True)
    )
    size = (width - 2 * margin, height - 2 * margin)
    bands = [gaussian_noise(size, 90, seed) for seed, _ in enumerate(image.getbands())]
    other = image.copy()
    other.paste(Image.merge(image.mode, bands), (left + margin, top + margin))
    return image, other


def _resize(data, edit, **table):
    parameters = RESIZE.for_photo(RESIZE.typed(table), Subject(edit=edit))
    return replace(RESIZE.transform({"original": data}, parameters), timings_ms={})


def _assert_same_output(files, edit, **table):
    """Assert that the cover, and nothing else, makes the pictures and facts of *files* equal."""
    first, second = (_resize(data, edit, **table) for data in files)
    assert first == second
    sharp, other = (_resize(data, edit.uncovered(), **table) for data in files)
    assert sharp.pictures[0].data != other.pictures[0].data
    return first


def _stored(image, orientation, format_, **options):
    exif = Image.Exif()
    exif[0x0112] = orientation
    return save(as_stored(image, orientation), format_, exif=exif, **options)


@pytest.mark.slow_variants
@pytest.mark.parametrize("orientation", range(1, 9))
@pytest.mark.parametrize("edit", [COVER, TURNED], ids=["alone", "turned"])
def test_files_that_differ_in_the_region_give_the_same_bytes(orientation, edit):
    files = [_stored(each, orientation, "PNG") for each in _pair(_clouds((96, 64)))]
    _assert_same_output(files, edit, sizes=[96, 50], renditions=[SQUARE])


def test_sharpening_reveals_nothing():
    files = [save(each) for each in _pair(_clouds((96, 64)))]
    sharpened = _assert_same_output(files, COVER, sizes=[80, 50], renditions=[SQUARE], sharpen=1)
    assert sharpened.pictures[0].data != _resize(files[0], COVER, sizes=[80]).pictures[0].data


@pytest.mark.parametrize("subsampling", ["4:4:4", "4:2:2", "4:2:0"])
@pytest.mark.parametrize("scale", [1, 2, 4, 8])
def test_reduced_decoding_of_a_jpeg_spreads_nothing(scale, subsampling):
    # An encoder spreads a difference over its block, and a decoder spreads colours by a pixel.
    pair = _pair(_clouds((1001, 803)), margin=17)
    orientation = scale + 1 if scale < 8 else 8
    files = [_stored(each, orientation, "JPEG", subsampling=subsampling) for each in pair]
    covered, other = (open_noted(data, 1001 // scale, 0.01, edit=COVER).image for data in files)
    assert covered == other


def test_reduced_decoding_spreads_nothing_within_a_block():
    first, second = (Image.new("L", (800, 800), 100) for _ in range(2))
    second.paste(255, (403, 403, 500, 500))
    edit = PhotoEdit(cover=((403 / 800, 403 / 800, 97 / 800, 97 / 800),))
    files = [save(each, "JPEG", quality=100) for each in (first, second)]
    covered, other = (open_noted(data, 400, edit=edit).image for data in files)
    assert covered == other


def test_size_of_the_file_does_not_change_the_quality():
    pair = _pair(_clouds((640, 512)), margin=17)
    files = [save(each, "JPEG", quality=20, optimize=True) for each in pair]
    webp = {"name": "webp", "longest_side": 640, "format": "webp"}
    _assert_same_output(files, COVER, sizes=[640], renditions=[webp])


def test_transparency_in_the_region_leaves_no_trace():
    files = map(save, _pair(_clouds((96, 64)).convert("RGBA")))
    assert "transparent" not in _assert_same_output([*files], COVER, sizes=[96]).facts


@pytest.mark.parametrize("edit", [COVER, TURNED], ids=["alone", "turned"])
def test_every_frame_is_covered(edit):
    frames = [_pair(_clouds((48, 32), seed).convert("RGBA")) for seed in (0, 3)]
    files = [
        save(first, save_all=True, append_images=[second], duration=50)
        for first, second in zip(*frames, strict=True)
    ]
    moving = {"name": "x", "longest_side": 40, "format": "webp", "animation": "all"}
    output = _assert_same_output(files, edit, sizes=[20], renditions=[moving])
    with Image.open(io.BytesIO(output.pictures[-1].data)) as made:
        assert made.n_frames == 2


def test_region_does_not_choose_the_still_frame():
    files = [
        save(first, save_all=True, append_images=[_clouds((48, 32))], duration=50)
        for first in _pair(Image.new("RGB", (48, 32)))
    ]
    covered, other = (open_noted(data, edit=COVER).image for data in files)
    assert covered == other
    assert covered.getpixel((0, 0)) == _clouds((48, 32)).getpixel((0, 0))


@pytest.mark.parametrize("edit", [COVER, TURNED], ids=["alone", "turned"])
def test_gain_map_is_covered(edit):
    grain = gaussian_noise((832, 832), 30).convert("RGB")
    maps = _pair(_clouds((256, 256)).convert("L").convert("RGB"), margin=17)
    files = [with_gain_map(grain, each) for each in maps]
    output = _assert_same_output(files, edit, sizes=[640])
    assert stored_gain_map(output.pictures[0].data)


@pytest.mark.slow
@pytest.mark.parametrize("orientation", range(1, 9))
def test_covered_highlight_does_not_glow(orientation):
    data = phone_photo(gain_map(orientation), orientation)
    (made,) = _resize(data, PhotoEdit(cover=((0.5, 0.05, 0.4, 0.5),)), sizes=[640]).pictures
    assert np.asarray(stored_gain_map(made.data)).max() < 5


@pytest.mark.parametrize("name", FILES)
def test_every_format_is_covered_there_and_nowhere_else(name):
    data = (GOLDEN / name).read_bytes()
    expected = np.array(open_upright(data).convert("RGBA"))
    covered = np.asarray(open_noted(data, edit=COVER).image.convert("RGBA"))
    height, width = expected.shape[:2]
    region = np.s_[height // 4 : -(-height // 2), width // 2 : -(-3 * width // 4)]
    expected[region] = (*covered[region][0, 0, :3], 255)
    assert np.array_equal(covered, expected)


def _detect(original, edit, **table):
    """Return the output of ``detect`` for the rendition ``x``, and that rendition."""
    (made,) = _resize(original, edit, sizes=[], renditions=[LOSSLESS]).pictures
    parameters = DETECT.for_photo(DETECT.typed({"rendition": "x", **table}), Subject(edit=edit))
    return DETECT.transform({"original": original, "x": made.data}, parameters), made


def test_only_the_hashes_of_the_original_depend_on_the_region():
    facts = []
    for picture in _pair(_clouds((96, 64))):
        output, _ = _detect(save(picture), COVER, detectors=[])
        assert [view["name"] for view in output.facts.pop("views")] == ["unedited"]
        del output.facts["fingerprints"]["unedited"]  # the blocklist needs both
        facts.append(output.facts)
    assert facts[0] == facts[1]
    assert {"colours", "sharpness", "exposure", "perceptual_hash"} <= facts[0].keys()


def test_covered_code_is_not_stored_from_a_preview():
    picture = photo_with_code("a secret").crop((0, 0, 320, 240))
    original = dng(picture, previews=[picture.reduce(2), save(picture, "JPEG", quality=95)])
    edit = PhotoEdit(cover=((0, 0, 0.5, 0.7),))
    for each in (edit.uncovered(), edit):
        output, _ = _detect(original, each, detectors=["codes"], review_codes=True)
        assert ("a secret" in str(output.facts)) == (not each.cover)


@pytest.mark.slow
def test_partly_covered_face_stays_blurred():
    edit = PhotoEdit(cover=((0, 0, 1, 0.24),))  # all but the mouth
    original = (SAMPLES / "astronaut.jpg").read_bytes()
    output, made = _detect(original, edit, detectors=["faces"], blur_faces=["x"])
    before, after = (open_upright(each.data).convert("L") for each in (made, output.pictures[0]))
    mouth = (200, 135, 250, 160)
    assert _detail(after.crop(mouth)) < _detail(before.crop(mouth)) / 3


def _detail(image):
    return np.abs(np.diff(np.asarray(image, int), axis=0)).mean()


@pytest.mark.slow
def test_covered_head_leaves_no_trace():
    picture = open_upright((SAMPLES / "astronaut.jpg").read_bytes()).crop((0, 0, 512, 256))
    other = picture.copy()
    other.paste("white", (170, 60, 280, 190))
    edit = PhotoEdit(cover=((0.2, 0, 0.5, 0.9),))
    first, second = (
        _detect(save(each), edit, detectors=["faces"], blur_faces=["x"])[0]
        for each in (picture, other)
    )
    assert (first.pictures, first.facts["blurred"]) == (second.pictures, second.facts["blurred"])


def test_region_covers_at_least_one_pixel():
    edit = PhotoEdit(cover=((0.999999, 0.5, 1e-6, 1e-6),))
    image = open_noted(save(Image.new("RGB", (30, 20))), edit=edit).image
    assert sorted(image.getcolors()) == [(1, GREY), (599, (0, 0, 0))]
