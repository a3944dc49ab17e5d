"""Renditions and on-demand sizes follow what the photo's run has recorded."""

from copy import replace
from io import BytesIO
from typing import Any

import numpy as np
import pytest
from PIL import Image, ImageDraw

from photo_pipeline.domain.photo import DETECT, RESIZE, Photo, StageSlot, utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.changes import texts_replaced
from photo_pipeline.domain.values.facts.detect import DOUBTFUL_FACES, SUBJECT
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.pictures.framing import FRAMING
from photo_pipeline.domain.values.stage import Box
from photo_pipeline.domain.views.document import picture_version, status_document
from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from photo_pipeline.pipeline.transforms import resize as transform
from photo_pipeline.pipeline.worker.execution.stage_runner import with_slot
from photo_pipeline.storage.blobs import size_key
from support.pictures import gaussian_noise, save
from support.size_service import STAGES, Service, requested

SQUARE = {"name": "square", "width": 120, "height": 120, "fit": "fill"}
TOP_FACE: Box = (0.4, 0.05, 0.2, 0.15)
AT_THE_TOP = {"columns": "00ffff00", "rows": "ff000000", "strength": 0}


@pytest.fixture
def service(monkeypatch: pytest.MonkeyPatch) -> Service:
    service = Service()
    monkeypatch.setattr(transform, "search_faces", service.search_faces)
    return service


def unrecorded(photo: Photo) -> Photo:
    """Return *photo* in the stored form that has no framing."""
    facts = {name: fact for name, fact in photo.facts(RESIZE).items() if name != FRAMING}
    return with_slot(photo, RESIZE, facts=facts)


def detected(photo: Photo, *faces: Box) -> Photo:
    slot = StageSlot(facts={"faces": [{"box": list(box)} for box in faces]})
    return photo.model_copy(update={"stages": {**photo.stages, DETECT: slot}})


def with_subject(photo: Photo, analysed: str = "480") -> Photo:
    """Return *photo* after detection has found a subject at the top of the picture *analysed*."""
    photo = with_slot(detected(photo), DETECT, facts={"faces": [], SUBJECT: AT_THE_TOP})
    stages = {**photo.preset.stages, DETECT: {"rendition": analysed}}
    return replace(photo, preset=replace(photo.preset, stages=stages))


def product(top: int = 220) -> bytes:
    """Return a shaded, blue vase of 200 pixels on white. Small copies look like a graphic."""
    shade = Image.linear_gradient("L").resize((200, 200)).point(lambda level: level // 2)
    grain = gaussian_noise((200, 200), 4).convert("L")
    vase = Image.merge("RGB", (shade, grain.point(lambda level: level // 2), grain))
    outline = Image.new("L", vase.size)
    ImageDraw.Draw(outline).ellipse((0, 0, 199, 199), fill=255)
    image = Image.new("RGB", (480, 640), "white")
    image.paste(vase, (140, top), outline)
    return save(image, "JPEG", quality=90)


def screenshot() -> bytes:
    image = Image.new("RGB", (480, 200), "white")
    for top in range(10, 190, 20):
        ImageDraw.Draw(image).rectangle((24, top, 455, top + 6), fill="black")
    return save(image, "PNG")


def margins(image: Image.Image) -> list[float]:
    """Return the white margins at the left, top, right and bottom, as shares of the sides."""
    is_dark = np.asarray(image).min(axis=2) < 200
    left, top, right, bottom = Image.fromarray(is_dark).getbbox() or (0, 0, *image.size)
    width, height = image.size
    return [left / width, top / height, 1 - right / width, 1 - bottom / height]


@pytest.mark.parametrize("is_recorded", [True, False], ids=["current", "without framing"])
async def test_all_widths_and_formats_centre_a_product(service: Service, is_recorded: bool) -> None:
    photo = await service.upload(product(), sizes=[640, 160, 80])
    if not is_recorded:
        photo = await service.store(unrecorded(photo))
    for name in ("w48-4x3.png", "w96-4x3.jpg", "w96-4x3.webp", "w256-4x3.jpg", "200x150.png"):
        expected = [140 / 480, 80 / 360] * 2
        assert margins(await service.view(photo, name)) == pytest.approx(expected, abs=0.035), name
    assert service.searches == 1


async def test_recorded_facts_spare_every_search(
    service: Service, monkeypatch: pytest.MonkeyPatch
) -> None:
    photo = await service.store(detected(await service.upload(product())))
    monkeypatch.setattr(transform, "saliency_profile", pytest.fail)
    monkeypatch.setattr(transform, "is_graphic", pytest.fail)
    assert (await service.view(photo, "w96-1x1")).size == (96, 96)
    assert service.searches == 0


@pytest.mark.parametrize("has_detection", [True, False])
async def test_crop_follows_a_face(service: Service, has_detection: bool) -> None:
    photo = await service.upload(product(top=400))
    if has_detection:
        photo = await service.store(detected(photo, TOP_FACE))
    else:
        service.faces = (TOP_FACE,)
    assert np.asarray(await service.view(photo, "w96-16x9")).min() > 200


async def test_crop_follows_a_doubtful_face_that_documents_omit(service: Service) -> None:
    faceless = detected(await service.upload(product(top=400)))
    facts = {"faces": [], DOUBTFUL_FACES: [list(TOP_FACE)]}
    photo = await service.store(with_slot(faceless, DETECT, facts=facts))
    assert np.asarray(await service.view(photo, "w96-16x9")).min() > 200
    assert service.searches == 0
    assert picture_version(photo) != picture_version(faceless)
    photo = photo.model_copy(update={"pipeline": (*photo.pipeline, DETECT)})
    document = status_document(photo).model_dump_json()
    assert '"faces":[]' in document
    assert DOUBTFUL_FACES not in document


@pytest.mark.parametrize("is_recorded", [True, False], ids=["current", "without framing"])
async def test_crop_follows_the_detected_subject(service: Service, is_recorded: bool) -> None:
    photo = await service.upload(product(top=400), sizes=[640])
    photo = await service.store(with_subject(photo if is_recorded else unrecorded(photo), "640"))
    for name in ("w96-16x9.jpg", "w256-16x9.webp", "160x90"):
        assert np.asarray(await service.view(photo, name)).min() > 200, name


async def test_subject_moves_only_the_crops_that_equal_no_rendition(service: Service) -> None:
    photo = await service.upload(product(top=400), renditions=[SQUARE])
    photo = await service.store(with_subject(photo))
    rendition = margins(await service.view(photo, "square"))
    assert margins(await service.view(photo, "w128-1x1")) == pytest.approx(rendition, abs=0.02)
    assert np.asarray(await service.view(photo, "w96-16x9")).min() > 200


@pytest.mark.parametrize(
    ("resize", "analysed"),
    [
        pytest.param({"focal_point": [0.5, 1]}, "480", id="focal point"),
        pytest.param({"renditions": [SQUARE]}, "square", id="detection saw only a crop"),
    ],
)
async def test_crop_ignores_the_subject(
    service: Service, resize: dict[str, Any], analysed: str
) -> None:
    photo = await service.upload(product(top=400), **resize)
    photo = await service.store(with_subject(photo, analysed))
    assert np.asarray(await service.view(photo, "w96-16x9")).min() < 100
    assert size_key(requested(photo, "w96-16x9")) == size_key(
        requested(detected(photo), "w96-16x9")
    )


async def test_subject_changes_the_version_and_the_keys_of_crops(service: Service) -> None:
    photo = with_subject(await service.upload(product()))
    before = detected(photo)
    assert picture_version(photo) != picture_version(before)
    assert size_key(requested(photo, "w96-1x1")) != size_key(requested(before, "w96-1x1"))
    assert size_key(requested(photo, "w96")) == size_key(requested(before, "w96"))


async def test_status_document_omits_the_subject(service: Service) -> None:
    photo = with_subject(await service.upload(product()))
    document = status_document(replace(photo, pipeline=(*photo.pipeline, DETECT)))
    assert document.detection == {"faces": []}


async def test_crop_equals_the_rendition_if_detection_finds_other_faces(service: Service) -> None:
    photo = await service.upload(product(top=300), renditions=[SQUARE])
    photo = await service.store(detected(photo, TOP_FACE))
    rendition = margins(await service.view(photo, "square"))
    assert margins(await service.view(photo, "w128-1x1")) == pytest.approx(rendition, abs=0.02)


async def test_crop_of_an_edited_photo_centres_the_turned_product(service: Service) -> None:
    photo = await service.upload(product(top=260), edit=PhotoEdit(rotate=90))
    for name in ("w96-1x1.jpg", "w256-1x1.webp"):  # the WebP is made from the original
        assert margins(await service.view(photo, name)) == pytest.approx([140 / 480] * 4, abs=0.03)


@pytest.mark.parametrize("is_recorded", [True, False], ids=["current", "without framing"])
async def test_graphic_with_a_face_is_padded_at_its_full_width(
    service: Service, is_recorded: bool
) -> None:
    photo = await service.upload(screenshot(), renditions=[SQUARE])
    photo = detected(photo if is_recorded else unrecorded(photo), (0.05, 0.1, 0.1, 0.2))
    await service.store(photo)
    crop = await service.view(photo, "w1200-1x1.png")
    assert crop.size == (480, 480)
    assert margins(crop) == pytest.approx(margins(await service.view(photo, "square")), abs=0.02)
    assert margins(crop)[::2] == pytest.approx([0.05, 0.05], abs=0.01)


async def test_largest_padded_size_is_not_custom(service: Service) -> None:
    photo = await service.upload(screenshot(), sizes=[450])
    size = requested(photo, "w3840-1x1").size
    assert (size.width, size.is_custom(photo)) == (450, False)


async def test_crop_keeps_the_focal_point_of_the_preset_or_the_photo(service: Service) -> None:
    photo = await service.upload(product(top=400), focal_point=[0.5, 0])
    assert np.asarray(await service.view(photo, "w96-16x9")).min() > 200
    own = await service.store(photo.model_copy(update={"focal_point": (0.5, 1.0)}))
    assert np.asarray(await service.view(own, "w96-16x9")).min() < 100


async def test_all_widths_move_equally_for_their_watermarks(service: Service) -> None:
    ramp = Image.linear_gradient("L").rotate(90).resize((900, 600))  # a level tells the column
    watermark = {"unmarked": "withheld", "renditions": ["900", "300"], "scale": 0.08}
    photo = await service.upload(
        save(ramp, "JPEG"), watermark=watermark, sizes=[900, 300], focal_point=[0.58, 0.5]
    )
    large, small = (photo.watermarking.box(name) or () for name in ("900", "300"))
    assert small[0] < large[0] - 0.03, "the small watermark is enlarged to be legible"
    crops = [await service.view(photo, name) for name in ("w128-1x1.png", "w480-1x1.png")]
    left_edges = [np.asarray(crop)[:10, 0].mean() for crop in crops]
    assert left_edges[0] == pytest.approx(left_edges[1], abs=3)


async def test_version_and_key_cover_all_that_moves_a_crop(service: Service) -> None:
    photo = await service.upload(product())
    stages = {RESIZE: {**photo.preset.stages[RESIZE], "focal_point": [0.5, 0]}}
    preset = Preset(name="p", stages=stages)
    photos = [photo, unrecorded(photo), photo.model_copy(update={"preset": preset})]
    assert len({picture_version(each) for each in photos}) == len(photos)
    assert len({size_key(requested(each, "w96-1x1")) for each in photos}) == len(photos)
    assert len({size_key(requested(each, "w96")) for each in photos}) == 1


async def test_status_document_omits_the_framing(service: Service) -> None:
    service.faces = (TOP_FACE,)
    photo = await service.upload(product(), renditions=[SQUARE])
    assert photo.facts(RESIZE)[FRAMING]["faces"] == [list(TOP_FACE)]
    assert FRAMING not in status_document(photo).model_dump_json()


async def test_size_from_the_original_has_the_texts_of_its_rendition(service: Service) -> None:
    exif = Image.Exif()
    exif[0x013B] = "Ada"  # Artist
    photo = await service.upload(save(Image.open(BytesIO(product())), "JPEG", exif=exif))
    layers = photo.layers.adding(edits={"creator": "Grace", "copyright": "Grace"})
    change = texts_replaced(photo, layers, by=None, at=utc_now())
    photo = (await service.world.photos.apply(photo.id, photo.run, change)).photo
    assert (photo.creator, requested(photo, "w320.webp").has_better_original) == ("Grace", True)
    runs = service.world.executor.runs[RESIZE]
    assert read_metadata(await service.download(photo, "w320.webp")).fields == {"creator": "Ada"}
    assert service.world.executor.runs[RESIZE] == runs + 1, "no fallback to the rendition"


async def test_alt_text_of_the_preset_does_not_override_that_of_the_rendition(
    service: Service,
) -> None:
    photo = await service.upload(product(), metadata={"keep": ["alt_text"], "alt_text": "A photo"})
    await service.store(photo.model_copy(update={"alt_text": "A vase"}))
    service.world.stages = {RESIZE: STAGES[RESIZE]}
    await service.world.reprocess(photo.id)
    await service.world.run()
    photo = await service.world.photos.get(photo.id)
    for name in ("480", "w96.jpg", "w320.webp"):
        assert read_metadata(await service.download(photo, name)).fields == {"alt_text": "A vase"}
