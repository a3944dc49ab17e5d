"""Gain maps of phone photos survive in renditions, aligned with the picture."""

import base64
import io
import re
import struct
from collections.abc import Callable
from typing import Any

import numpy as np
import pytest
from PIL import Image
from pillow_heif import from_pillow

from photo_pipeline.domain.values.stage import ORIGINAL, Output
from photo_pipeline.imaging.checks.fidelity import Made, Reference
from photo_pipeline.imaging.checks.receipts import Expected, receipts
from photo_pipeline.imaging.gain_map.container import joined, split
from photo_pipeline.imaging.gain_map.metadata import GainMapMetadata
from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from photo_pipeline.pipeline.stages.detect import DetectParameters, detect
from photo_pipeline.pipeline.stages.resize import ResizeParameters, resize
from photo_pipeline.pipeline.stages.watermark import WatermarkParameters, check, watermark
from support.hdr_photos import (
    HDRGM,
    NUMBERS,
    STOPS,
    SUN,
    brightest,
    gain_map,
    iso,
    phone_photo,
    scene,
    shown_light,
    spot,
    with_segment,
    xmp,
)
from support.heif_files import box, with_gain_map
from support.paths import ROOT
from support.pictures import save

NOTHING = read_metadata(b"")


def made(photo: bytes, **parameters: Any) -> Output:
    return resize({ORIGINAL: photo}, ResizeParameters(**{"sizes": [800], **parameters}))


def pictures(output: Output) -> dict[str, bytes]:
    return {picture.name: picture.data for picture in output.pictures}


def notes(output: Output) -> list[str]:
    return [note["code"] for note in output.facts.get("notes", ())]


@pytest.mark.slow
def test_large_jpegs_keep_the_gain_map() -> None:
    tables = [{"name": "web", "longest_side": 700, "format": "webp"}]
    output = made(phone_photo(), sizes=[800, 640, 320], renditions=tables)
    assert output.facts["hdr"] == STOPS
    assert [note["message"].split()[0] for note in output.facts["notes"]] == ["web"]
    given = pictures(output)
    for name in ("800", "640"):
        assert brightest(given[name]) == pytest.approx(SUN, abs=0.01)
        assert shown_light(given[name]).max() == pytest.approx(4, rel=0.05)
    assert not split(given["320"]).gain_map


def test_preset_can_omit_the_gain_map() -> None:
    output = made(phone_photo(), hdr=False)
    assert "hdr" not in output.facts
    assert "notes" not in output.facts
    assert pictures(output) == pictures(made(phone_photo(b"")))


@pytest.mark.slow
@pytest.mark.parametrize("orientation", range(1, 9))
def test_map_is_rotated_with_the_photo(orientation: int) -> None:
    photo = phone_photo(gain_map(orientation), orientation)
    assert brightest(pictures(made(photo))["800"]) == pytest.approx(SUN, abs=0.01)


def test_the_map_is_cropped_with_the_photo() -> None:
    table = {"name": "card", "width": 560, "height": 640, "fit": "fill", "enlarge": True}
    output = made(phone_photo(), renditions=[table], focal_point=(0.7, 0.5))
    left = 0.7 - 560 / 640 * 0.75 / 2
    position = (SUN[0] - min(left, 1 - 560 / 640 * 0.75)) / (560 / 640 * 0.75), SUN[1]
    assert brightest(pictures(output)["card"]) == pytest.approx(position, abs=0.01)


GPS = Image.Exif()
GPS.get_ifd(0x8825)[2] = (48.0, 51.0, 30.0)


@pytest.mark.parametrize(
    "second",
    [
        with_segment(save(Image.new("L", (200, 150), 255), "JPEG"), iso()),
        gain_map(xmp=xmp(**NUMBERS | {"Gamma": "2.2", "GainMapMin": "-1"})),
        gain_map(exif=GPS, comment=b"48.85 N 2.29 E"),
        b"\0" * 5000 + save(scene((200, 150)), "JPEG") + gain_map() + b"\0\0\0\x18ftypmp42 a film",
    ],
    ids=["iso", "other values", "with GPS", "after a preview, before a video"],
)
def test_every_map_format_is_read_and_stripped_of_other_data(second: bytes) -> None:
    output = made(phone_photo(second))
    assert output.facts["hdr"] == STOPS
    (picture,) = output.pictures
    assert shown_light(picture.data).max() > 3.8
    assert not any(word in picture.data for word in (b"48.85", b"film", b"Exif"))
    assert picture.receipt
    assert not picture.receipt.violations()


def test_a_noisy_map_in_colour_is_kept() -> None:
    noise = np.random.default_rng(1).integers(0, 255, (300, 400, 3), np.uint8)
    second = save(Image.fromarray(noise), "JPEG", quality=95, subsampling=0, xmp=xmp(**NUMBERS))
    photo = save(scene((1600, 1200)), "JPEG", xmp=xmp()) + second
    (picture,) = made(photo, sizes=[1600]).pictures
    assert picture.format == "jpeg"
    assert split(picture.data).gain_map


def test_wrong_sizes_in_the_mpf_index_are_ignored() -> None:
    right = made(phone_photo()).pictures[0].data
    (start,) = (position.start() for position in re.finditer(rb"\xff\xe2..MPF\0", right, re.DOTALL))
    index = bytearray(right[start : start + 90])
    index[-28:-20] = index[-12:-4] = struct.pack(">II", 7, 9)  # size and offset of both
    output = made(with_segment(phone_photo(), bytes(index)))
    assert output.pictures[0].data == right


@pytest.mark.parametrize(
    "second",
    [b"", b"\0\0\0\x18ftypmp42 a film", save(scene((200, 150)), "JPEG")],
    ids=["nothing", "film", "depth map"],
)
def test_other_trailing_data_is_not_a_gain_map(second: bytes) -> None:
    output = made(phone_photo(second))
    assert "hdr" not in output.facts
    assert "notes" not in output.facts
    assert not split(output.pictures[0].data).gain_map


SQUARE = save(Image.new("L", (150, 150)), "JPEG", xmp=xmp(**NUMBERS))


@pytest.mark.slow
@pytest.mark.parametrize(
    "second",
    [
        gain_map()[:-500],
        gain_map()[:1000],
        SQUARE,
        gain_map(xmp=xmp(**NUMBERS | {"GainMapMax": "bright"})),
        gain_map(xmp=xmp(**NUMBERS | {"GainMapMax": "nan"})),
        gain_map(xmp=xmp(**NUMBERS | {"Gamma": "0"})),
        gain_map(xmp=xmp(**NUMBERS | {"BaseRenditionIsHDR": "True"})),
        gain_map(xmp=xmp()),
        with_segment(gain_map(), iso(version=1)),
        with_segment(gain_map(), iso()[:40]),
        gain_map(xmp=xmp().replace(HDRGM.encode(), b"http://ns.apple.com/HDRGainMap/1.0/")),
    ],
)
def test_unusable_map_adds_a_note(second: bytes) -> None:
    output = made(phone_photo(second))
    assert notes(output) == ["hdr_omitted"]
    assert "hdr" not in output.facts
    assert not split(output.pictures[0].data).gain_map


def test_pixel_limit_applies_to_the_map(monkeypatch: pytest.MonkeyPatch) -> None:
    huge = save(Image.new("L", (1600, 1200), 255), "JPEG", xmp=xmp(**NUMBERS))
    assert made(phone_photo(huge)).facts["hdr"] == STOPS
    monkeypatch.setattr(Image, "MAX_IMAGE_PIXELS", 800 * 600)
    assert notes(made(phone_photo(huge))) == ["hdr_omitted"]


def heic(image: Image.Image) -> bytes:
    out = io.BytesIO()
    from_pillow(image).save(out, quality=95, enc_params={"preset": "ultrafast"})
    return out.getvalue()


def avif(image: Image.Image) -> bytes:
    return save(image, "AVIF", quality=95, speed=10)


@pytest.mark.slow
@pytest.mark.parametrize("write", [heic, avif])
@pytest.mark.parametrize("turn", [(), (box(b"irot", b"\1"),)], ids=["upright", "turned"])
def test_the_map_in_a_heic_or_avif_is_kept(
    write: Callable[[Image.Image], bytes], turn: tuple[bytes, ...]
) -> None:
    stored = [scene(), spot((200, 150))]
    if turn:  # to the left for display, so it is stored turned to the right
        stored = [image.transpose(Image.Transpose.ROTATE_270) for image in stored]
    metadata = iso()[4 + len(b"urn:iso:std:iso:ts:21496:-1\0") :]
    output = made(with_gain_map(*map(write, stored), metadata, *turn))
    assert output.facts["hdr"] == STOPS
    assert brightest(output.pictures[0].data) == pytest.approx(SUN, abs=0.01)


APPLE = "http://ns.apple.com/HDRGainMap/1.0/"


@pytest.mark.parametrize(
    ("headroom", "note", "stops"),
    [
        ("4.532783", {}, 2.18),
        ("", {33: (1518931985, 10**9), 48: (0, 1)}, 3.0),
        ("", {33: (1, 2), 48: (5, 10)}, 1.55),
    ],
)
def test_apple_gain_map_is_kept(
    headroom: str, note: dict[int, tuple[int, int]], stops: float
) -> None:
    element = f"<h:HDRGainMapHeadroom>{headroom}</h:HDRGainMapHeadroom>" if headroom else ""
    packet = xmp().replace(
        b"/></rdf:RDF>", f' xmlns:h="{APPLE}">{element}</rdf:Description></rdf:RDF>'.encode()
    )
    second = save(
        spot((400, 300)).point(lambda v: v // 2),
        "JPEG",
        xmp=packet.replace(HDRGM.encode(), b"urn:x"),
        quality=95,
    )
    values_at = 14 + 2 + 12 * len(note) + 4
    entries = b"".join(
        struct.pack(">HHII", tag, 10, 1, values_at + 8 * n) for n, tag in enumerate(note)
    )
    maker = b"Apple iOS\0\0\1MM" + struct.pack(">H", len(note)) + entries + bytes(4)
    maker += b"".join(struct.pack(">ii", *value) for value in note.values())
    exif = Image.Exif()
    exif.get_ifd(0x8769)[0x927C] = maker
    mpf = b"\xff\xe2\0\x08MPF\0\0\0"
    photo = with_segment(save(scene(), "JPEG", exif=exif, quality=95), mpf) + second
    output = made(photo)
    assert output.facts["hdr"] == pytest.approx(stops, abs=0.01)
    # Apple: light times 1 + (headroom - 1) * map, which is linear after the curve of BT.709.
    linear = ((127 / 255 + 0.099) / 1.099) ** (1 / 0.45)
    assert shown_light(output.pictures[0].data).max() == pytest.approx(
        1 + (2**stops - 1) * linear, rel=0.05
    )


@pytest.mark.slow
@pytest.mark.parametrize("name", ["800", ORIGINAL])
@pytest.mark.parametrize("of_owner", [False, True])
def test_a_watermark_does_not_glare(name: str, *, of_owner: bool) -> None:
    photo = phone_photo()
    inputs = {ORIGINAL: photo, **pictures(made(photo))}
    logo = base64.b64encode(save(Image.new("RGBA", (90, 60), "white"))).decode()
    style = {"position": "top-right", "scale": 0.15, "margin": 0.2, "tone": "light"}
    style |= {"owner_logo": True, "owner_logo_data": logo} if of_owner else {"image": logo}
    parameters = WatermarkParameters(renditions=[name], opacity=0.6, contrast=1, **style)
    output = watermark(inputs, parameters)
    left, top, width, height = output.facts["marks"][name]["box"]
    copy = pictures(output)[f"{name}-watermarked"]
    light, before = shown_light(copy), shown_light(inputs["800"])
    middle = round((top + height / 2) * 600), round((left + width / 2) * 800)
    beside = middle[0], round((left - width / 2) * 800)
    assert [before[middle], before[beside], light[beside]] == pytest.approx([4, 4, 4], rel=0.05)
    # 0.6 of white and 0.4 of the sun; the map as it was would give 4.
    assert light[middle] == pytest.approx(0.6 + 0.4 * 4, rel=0.25)
    assert not check(inputs, pictures(output), parameters)[f"{name}-watermarked"].violations()


@pytest.mark.slow
def test_face_is_blurred_in_the_gain_map_too() -> None:
    person = Image.open(ROOT / "samples/astronaut.jpg").convert("RGB").resize((800, 800))
    person = person.crop((0, 0, 800, 352))  # the search takes time in proportion to the area
    second = save(person.convert("L").resize((200, 88)), "JPEG", xmp=xmp(**NUMBERS), quality=95)
    clean = pictures(made(save(person, "JPEG", xmp=xmp()) + second))
    parameters = DetectParameters(rendition="800", detectors=("faces",), blur_faces=("800",))
    output = detect(clean, parameters)
    assert output.facts["blurred"] == {"800": 1}
    face = slice(30, 60), slice(76, 100)  # of 200 pixels, by eye
    detail = []
    for data in (clean["800"], output.pictures[0].data):
        shown = np.asarray(Image.open(io.BytesIO(split(data).gain_map)), np.float64)[face]
        detail.append(np.abs(np.diff(shown)).mean())
    assert detail[1] < detail[0] / 4


def findings(data: bytes) -> dict[str, int]:
    expected = Expected(Made(data, Reference(scene())), NOTHING, {})
    return dict(receipts({"a": expected})["a"].privacy.found)


def test_privacy_check_finds_data_hidden_with_a_gain_map() -> None:
    (picture,) = made(phone_photo()).pictures
    data, parts = picture.data, split(picture.data)
    metadata = GainMapMetadata.from_xmp(xmp(**NUMBERS))
    assert joined(parts, metadata) == data
    assert findings(data) == {}
    with_comment = parts._replace(gain_map=gain_map(xmp=b"", comment=b"48.85 N"))
    assert findings(joined(with_comment, metadata)) == {"comment": 1}
    for changed in (
        data + b"48.85 N",
        data.replace(b'hdrgm:Gamma="1.000000"', b'hdrgm:Gamma="48.85 N "'),
        data.replace(b'Item:Mime="image/jpeg"', b'Item:Mime="48.85 N   "'),
        data.replace(b"MPF\0", b"MPF\1"),
        with_segment(data, iso()),
        data[: -len(parts.gain_map)],
    ):
        assert findings(changed)
