"""A plate that the model proposes is hidden in every copy.

A finder of magenta takes the model's place. ``e2e/detection/test_plates.py`` runs the real one.
"""

import io
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from PIL import Image, ImageDraw, ImageOps

from photo_pipeline.detectors import plates_to_blur
from photo_pipeline.detectors.detector import Loaded
from photo_pipeline.detectors.inference.owlvit import Proposals
from photo_pipeline.detectors.plates import MAX_TILES, MIN_SCORE, PLATE_DETECTOR, tiles
from photo_pipeline.domain.values.stage import ORIGINAL, Output
from photo_pipeline.errors import BlurUnavailableError
from photo_pipeline.imaging.blur import hide_plates
from photo_pipeline.imaging.scale import Region
from photo_pipeline.pipeline.stages import load
from support.hdr_photos import stored_gain_map, with_gain_map
from support.models import change_model_settings
from support.paths import SAMPLES
from support.pictures import save

PLATE = (80, 300, 200, 340)


def magenta(picture: Image.Image) -> Region | None:
    red, green, blue = np.asarray(picture.convert("RGB"), int).transpose(2, 0, 1)
    return Image.fromarray(np.minimum(red, blue) - green > 150).getbbox()


@dataclass(eq=False)
class MagentaFinder:
    """Like the model, it misses a plate that is sideways or mostly cut off."""

    vehicle_score: float = 0.0
    regions: list[Region] = field(default_factory=list)

    def propose(self, picture: Image.Image, region: Region) -> Proposals:
        self.regions.append(region)
        left, top, right, bottom = magenta(picture.crop(region)) or (0, 0, 0, 0)
        score = 0.5 if right - left > 2 * (bottom - top) else 0.0
        boxes = np.array([[left, top, right, bottom]], np.float32) + region[:2] * 2
        return Proposals(boxes, np.array([score]), np.array([self.vehicle_score]))


@pytest.fixture
def finder(monkeypatch: pytest.MonkeyPatch) -> MagentaFinder:
    model = MagentaFinder()
    detector = replace(PLATE_DETECTOR, load=lambda: Loaded(model, None))
    monkeypatch.setattr(plates_to_blur, "PLATE_DETECTOR", detector)
    return model


def photo() -> Image.Image:
    picture = Image.open(SAMPLES / "rocket-adobe-rgb.jpg").convert("RGB")
    picture.info.clear()
    picture.paste("magenta", PLATE)
    picture.paste("black", (90, 310, 190, 330))
    return picture


def blur(inputs: dict[str, bytes], **parameters: Any) -> Output:
    names = [name for name in inputs if name != ORIGINAL]
    table = {"rendition": names[0], "detectors": [], "blur_plates": names, **parameters}
    return load("detect").transform(inputs, load("detect").typed(table))


def renditions(original: bytes, **parameters: Any) -> dict[str, bytes]:
    inputs = {ORIGINAL: original}
    output = load("resize").transform(inputs, load("resize").typed({"sizes": [640], **parameters}))
    return inputs | {picture.name: picture.data for picture in output.pictures}


def assert_hidden(inputs: dict[str, bytes], **parameters: Any) -> None:
    copies = blur(inputs, **parameters).pictures
    assert len(copies) == len(inputs) - 1
    for copy in copies:
        assert magenta(Image.open(io.BytesIO(inputs[copy.name.removesuffix("-blurred")])))
        assert not magenta(Image.open(io.BytesIO(copy.data))), copy.name
        assert copy.edits == ("c2pa.filtered",)


def test_one_search_serves_sizes_crops_and_watermarks(finder: MagentaFinder) -> None:
    crop = {"fit": "fill", "gravity": "centre"}
    crops = [  # each cuts through the plate
        {"name": "tall", "width": 300, "height": 400, **crop},
        {"name": "wide", "width": 600, "height": 200, **crop},
    ]
    inputs = renditions(save(photo(), "PNG"), sizes=[640, 320], renditions=crops)
    watermark = load("watermark")
    (marked,) = watermark.transform(inputs, watermark.typed({"renditions": ["640"]})).pictures

    assert_hidden(inputs | {marked.name: marked.data})

    assert len(finder.regions) == 5


@pytest.mark.usefixtures("finder")
@pytest.mark.parametrize(
    "edit",
    [
        {"flip": True},
        {"rotate": 90},
        {"crop": [0.26, 0.5, 0.5, 0.5]},
        {"rotate": 90, "crop": [0, 0.26, 1, 0.5]},
        {"cover": [[0, 0.5, 0.26, 0.5]]},
    ],
)
def test_edit_reveals_no_plate(edit: dict[str, Any]) -> None:
    assert_hidden(renditions(save(photo(), "PNG"), edit=edit), edit=edit)


@pytest.mark.usefixtures("finder")
def test_covered_plate_leaves_no_trace() -> None:
    edit = {"cover": [[0.08, 0.65, 0.28, 0.2]]}
    other = photo()
    other.paste("white", PLATE)
    outputs = [blur(renditions(save(each), edit=edit), edit=edit) for each in (photo(), other)]
    assert outputs[0].pictures == outputs[1].pictures
    assert outputs[0].facts["plates"] == []


@pytest.mark.usefixtures("finder")
def test_plate_beside_a_cover_gets_one_patch() -> None:
    edit = {"cover": [[0.5, 0, 0.5, 0.5]]}
    plain = blur(renditions(save(photo())))
    covered = blur(renditions(save(photo()), edit=edit), edit=edit)
    assert covered.facts["plates"] == plain.facts["plates"]


def test_padded_rendition_needs_no_further_search(finder: MagentaFinder) -> None:
    padded = ImageOps.pad(photo(), (400, 400), color="white")

    assert_hidden({ORIGINAL: save(photo(), "PNG"), "padded": save(padded, "PNG")})

    assert len(finder.regions) == 5


def test_sideways_vehicle_is_searched_turned(finder: MagentaFinder) -> None:
    finder.vehicle_score = 0.3
    assert_hidden(renditions(save(photo().rotate(90, expand=True), "PNG")))


@pytest.mark.usefixtures("finder")
def test_rendition_of_a_custom_stage_gets_its_own_search() -> None:
    framed = ImageOps.expand(photo(), (30, 20), "white")
    assert_hidden({ORIGINAL: save(photo(), "PNG"), "framed": save(framed, "PNG")})


@pytest.mark.usefixtures("finder")
def test_gain_map_loses_the_plate() -> None:
    inputs = renditions(with_gain_map(photo(), photo().convert("L")))
    (copy,) = blur(inputs).pictures

    before, after = (
        np.std(stored_gain_map(data).resize(photo().size).crop(PLATE))
        for data in (inputs["640"], copy.data)
    )
    assert after < before / 10


def test_photo_without_a_vehicle_takes_one_run(finder: MagentaFinder) -> None:
    facts = blur(renditions((SAMPLES / "astronaut.jpg").read_bytes())).facts

    assert (facts["plates"], facts["blurred"], len(finder.regions)) == ([], {"640": 0}, 1)


def test_box_around_the_subject_is_no_plate() -> None:
    found = PLATE_DETECTOR.infer(MagentaFinder(vehicle_score=0.7), photo(), {"score": MIN_SCORE})
    assert found == {"plates": []}


def test_without_the_model_no_copy_is_made(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    change_model_settings(plate_model=tmp_path)
    uncached = replace(PLATE_DETECTOR, load=partial(PLATE_DETECTOR.load))
    monkeypatch.setattr(plates_to_blur, "PLATE_DETECTOR", uncached)

    with pytest.raises(BlurUnavailableError, match="model file missing"):
        blur(renditions(save(photo(), "PNG")))


@pytest.mark.parametrize("size", [(1, 1), (640, 480), (2048, 512), (300, 2000), (6144, 3)])
def test_tiles_cover_the_picture(size: tuple[int, int]) -> None:
    uncovered = Image.new("1", size, 1)
    for tile in tiles(size):
        uncovered.paste(0, tile)

    assert uncovered.getbbox() is None
    assert len(tiles(size)) <= MAX_TILES


@pytest.mark.parametrize("mode", ["L", "RGB", "RGBA"])
def test_patch_is_flat_and_fades_outside_the_box(mode: str) -> None:
    picture = Image.new(mode, (200, 100))
    ImageDraw.Draw(picture).text((55, 30), "QX48", "white", font_size=32)

    hide_plates(picture, [(0.25, 0.25, 0.5, 0.5)])

    assert len(picture.crop((50, 25, 150, 75)).getcolors()) == 1
    inside, edge, outside = (picture.split()[-1].getpixel((x, 50)) for x in (50, 45, 35))
    assert inside > edge > outside == 0
