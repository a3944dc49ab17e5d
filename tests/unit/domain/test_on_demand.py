"""On-demand sizes: parsing the size in a URL, and choosing the source rendition."""

from io import BytesIO

import pytest
from PIL import Image, ImageDraw
from PIL.JpegImagePlugin import get_sampling

from photo_pipeline.domain.photo import Photo, Rendition, StageSlot
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.domain.rules.sizes.on_demand import (
    Size,
    SizedPicture,
    negotiated_picture,
    sized_picture,
)
from photo_pipeline.domain.rules.sizes.size_sources import sources
from photo_pipeline.domain.values.pictures.content_credentials import Credentials
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.views.document import status_document, unsigned
from photo_pipeline.imaging.containers.webp import is_lossless_webp
from photo_pipeline.pipeline.transforms.resize import resize
from photo_pipeline.pipeline.worker.execution.stage_runner import with_slot
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.runtime.urls.signed_urls import Signer
from support.hdr_photos import scene
from support.paths import SAMPLES
from support.pictures import save
from support.pipeline import make_photo


@pytest.mark.parametrize(
    ("text", "size", "step"),
    [
        ("w800", Size(800), 800),
        ("w813", Size(813), 828),
        ("w1", Size(1), 16),
        ("w3841", Size(3840), 3840),
        ("h100000.png", Size(None, 3840, "png"), None),
        ("7680x4000.jpeg", Size(3840, 2000, "jpeg"), None),
        ("9999x1", Size(3840, 1), None),
        ("w2560.webp", Size(2560, None, "webp"), 2560),
        ("w320.jpg", Size(320, None, "jpeg"), 320),
        ("h600.avif", Size(None, 600, "avif"), None),
        ("800x600", Size(800, 600), None),
    ],
)
def test_size_is_parsed(text: str, size: Size, step: int | None) -> None:
    assert Size.parse(text) == size
    assert size.step == step


@pytest.mark.parametrize(
    "text",
    ["w0", "w", "w-5", "w8e2", "W800", "800", "w800.gif", "w800.", "800x", "w٣"],
)
def test_invalid_size_parses_to_none(text: str) -> None:
    assert Size.parse(text) is None


def rendition(name: str, stage: str, width: int, height: int, **more: object) -> Rendition:
    return Rendition(
        name=name,
        stage=stage,
        width=width,
        height=height,
        format=more.pop("format", "jpeg"),
        content_type="image/jpeg",
        bytes=1,
        sha256=f"{name:0>64}",
        key=name,
        **more,
    )


def photo_of(*renditions: Rendition, **preset: object) -> Photo:
    stages = ("resize", "watermark", "detect")
    slots = {
        name: StageSlot(renditions=tuple(r for r in renditions if r.stage == name))
        for name in stages
    }
    return make_photo(stages, width=4000, height=3000).model_copy(
        update={
            "stages": slots,
            "preset": Preset(name="p", stages={name: {} for name in stages}, **preset),
        }
    )


def source_keys(picture: SizedPicture) -> list[str]:
    return [source.keys[ORIGINAL] for source in sources(picture)]


LARGE, SMALL = rendition("1280", "resize", 1280, 960), rendition("640", "resize", 640, 480)
CARD = rendition("card", "resize", 1300, 700)
WATERMARKED = rendition("1280-watermarked", "watermark", 1280, 960)
BLURRED = rendition("640-blurred", "detect", 640, 480)
WITHHELD = {"withheld": ("original", "1280", "640"), "withheld_stages": ("resize",)}
ALL_BUT_BLURRED = {
    "withheld": ("1280", "640", "1280-watermarked"),
    "withheld_stages": ("resize", "watermark"),
}


@pytest.mark.parametrize(
    ("renditions", "preset", "size", "source"),
    [
        ((LARGE, SMALL, CARD), {}, "w800", LARGE),
        ((LARGE, SMALL, CARD), {}, "w320", SMALL),
        ((LARGE, SMALL, CARD), {}, "w2560", LARGE),
        ((LARGE, SMALL), {}, "600x480", SMALL),
        ((LARGE, SMALL), {}, "600x500", LARGE),
        ((LARGE, SMALL, WATERMARKED), {}, "w800", WATERMARKED),
        ((LARGE, SMALL, WATERMARKED), WITHHELD, "w320", WATERMARKED),
        ((LARGE, SMALL, WATERMARKED), WITHHELD | {"reserved": ("1280",)}, "w320", WATERMARKED),
        ((LARGE, SMALL, WATERMARKED, BLURRED), ALL_BUT_BLURRED, "w1280", BLURRED),
    ],
)
def test_source_is_a_public_rendition(
    renditions: tuple[Rendition, ...], preset: dict[str, object], size: str, source: Rendition
) -> None:
    requested = Size.parse(size)
    assert requested
    picture = negotiated_picture(photo_of(*renditions, **preset), requested, ())
    assert picture
    assert picture.source == source


def test_no_source_if_all_renditions_are_withheld_or_cropped() -> None:
    size = Size(320)
    assert negotiated_picture(photo_of(LARGE, **WITHHELD), size, ()) is None
    assert sized_picture(photo_of(CARD), size, "jpeg") is None


@pytest.mark.parametrize(
    ("size", "format_", "source_suffices"),
    [
        ("w1280", None, True),
        ("w2560", None, True),
        ("w1280", "jpeg", True),
        ("w1280", "webp", False),
        ("w960", None, False),
        ("h960", None, True),
        ("1280x960", None, True),
        ("1280x959", None, False),
    ],
)
def test_existing_rendition_of_that_size_is_reused(
    size: str, format_: str | None, source_suffices: bool
) -> None:
    requested = Size.parse(size + {None: "", "jpeg": ".jpg", "webp": ".webp"}[format_])
    assert requested
    picture = negotiated_picture(photo_of(LARGE), requested, ())
    assert picture
    assert picture.source_suffices is source_suffices


def test_avif_is_served_only_on_request() -> None:
    avif = rendition("1280-avif", "resize", 1280, 960, format="avif")
    size = Size(1280)
    for renditions, format_, source, source_suffices in (
        ((avif,), None, avif, False),
        ((avif,), "avif", avif, True),
        ((LARGE, avif), None, LARGE, True),
        ((LARGE, avif), "avif", avif, True),
        ((LARGE, avif, WATERMARKED), "avif", WATERMARKED, False),
    ):
        picture = negotiated_picture(photo_of(*renditions), size, (format_,) if format_ else ())
        assert picture
        assert (picture.source, picture.source_suffices) == (source, source_suffices)


@pytest.mark.parametrize("has_fact", [True, False], ids=["current", "without the fact"])
@pytest.mark.parametrize(("alpha", "expected"), [(0, "png"), (255, "jpeg")])
def test_the_fallback_format_keeps_transparency(alpha: int, expected: str, has_fact: bool) -> None:
    image = scene((400, 300)).convert("RGBA")
    side = 1 if has_fact else 40  # one pixel does not show in the placeholder
    image.paste((0, 0, 0, alpha), (0, 0, side, side))
    facts = dict(resize(save(image, "PNG"), ResizeParameters(sizes=(320,))).facts)
    if not has_fact:
        facts.pop("transparent", None)
    photo = photo_of(rendition("1280", "resize", 1280, 960, format="webp"))
    picture = negotiated_picture(
        with_slot(photo, "resize", facts=facts), Size(480), ("jpeg", "png")
    )
    assert picture
    assert picture.format == expected


CHROME = ("avif", "webp", "jpeg", "png")
DONE = {"original": "original", "format": "jpeg", "status": PhotoStatus.DONE}


def served(photo: Photo, size: Size, accepted: tuple[str, ...] = CHROME) -> tuple[str, str]:
    """Return size and format of the picture, after checking that a worker makes the same one."""
    picture = negotiated_picture(photo, size, accepted)
    assert picture
    assert sized_picture(photo, picture.size, picture.format) == picture
    return picture.size.name, picture.format


def test_sizes_above_the_largest_rendition_share_one_picture() -> None:
    photo = photo_of(LARGE, SMALL)
    assert {served(photo, Size(width)) for width in (1280, 1600, 3840)} == {("w1280", "jpeg")}
    assert {served(photo, Size(None, height)) for height in (960, 3840)} == {("h960", "jpeg")}


def test_hdr_photo_stays_jpeg_where_that_has_a_gain_map() -> None:
    photo = with_slot(photo_of(LARGE), "resize", facts={"hdr": 2.0})
    assert [served(photo, Size(width))[1] for width in (480, 640, 3840)] == ["avif", "jpeg", "jpeg"]
    assert served(photo, Size(640, format="avif")) == served(photo, Size(640), ("avif",))


@pytest.mark.parametrize(("kind", "format_"), [("embedded", "jpeg"), ("sidecar", "avif")])
def test_rendition_with_embedded_credentials_is_not_converted(kind: str, format_: str) -> None:
    signed = Credentials(
        kind=kind, bytes=1, sha256="a", parent="none", signer="b", unsigned_sha256="c"
    )
    photo = photo_of(LARGE.model_copy(update={"credentials": signed})).model_copy(update=DONE)
    assert served(photo, Size(3840)) == ("w1280", format_)
    assert served(photo, Size(960)) == ("w960", "avif")


def test_format_that_cannot_hold_the_picture_is_skipped() -> None:
    photo = photo_of(rendition("tall", "resize", 500, 20_000))
    photo = photo.model_copy(update={"width": 500, "height": 20_000})
    assert served(photo, Size(480), ("webp", "jpeg")) == ("w480", "jpeg")
    assert served(photo, Size(320), ("webp", "jpeg")) == ("w320", "webp")


def test_avif_of_a_transparent_photo_is_not_made_from_its_jpeg() -> None:
    webp = rendition("cutout", "resize", 1280, 960, format="webp")
    photo = with_slot(photo_of(webp, LARGE), "resize", facts={"transparent": True})
    picture = negotiated_picture(photo, Size(800), CHROME)
    assert picture
    assert (picture.format, picture.source) == ("avif", webp)


@pytest.mark.parametrize(
    ("renditions", "preset", "width", "keys"),
    [
        ((LARGE, SMALL), {}, 256, ["640"]),
        ((LARGE, SMALL), {}, 480, ["1280", "640"]),
        ((LARGE, SMALL), {}, 640, ["original", "1280", "640"]),
        ((LARGE, SMALL), {"withheld": ("original",)}, 640, ["1280", "640"]),
        ((LARGE, SMALL), {}, 1280, ["original", "1280"]),
        ((LARGE, SMALL), {"withheld": ("original", "1280")}, 640, ["640"]),
        ((LARGE, SMALL), {"reserved": ("original", "1280")}, 640, ["640"]),
        ((LARGE, WATERMARKED), {}, 1280, ["1280-watermarked"]),
        ((LARGE, SMALL, BLURRED), {}, 640, ["640-blurred"]),
    ],
)
def test_worker_prefers_a_larger_file_only_if_it_shows_the_same(
    renditions: tuple[Rendition, ...], preset: dict[str, object], width: int, keys: list[str]
) -> None:
    photo = photo_of(*renditions, **preset).model_copy(update=DONE)
    picture = sized_picture(photo, Size(width), "avif")
    assert picture
    assert source_keys(picture) == keys


def test_box_gets_no_more_detail_than_the_largest_rendition() -> None:
    photo = photo_of(LARGE).model_copy(update=DONE)
    for size, keys in ((Size(900, 900), ["original", "1280"]), (Size(1200, 1200), ["1280"])):
        picture = sized_picture(photo, size, "avif")
        assert picture
        assert source_keys(picture) == keys


MARK = {"box": [0.7, 0.9, 0.2, 0.05]}
TILES = {"box": [0.0, 0.0, 1.0, 1.0]}


@pytest.mark.parametrize(
    ("marks", "listed", "key"),
    [
        ({"640": MARK, "1280": MARK}, "1280", "1280-watermarked"),
        ({"640": MARK, "1280": MARK}, {"name": "1280", "opacity": 0.1}, "640-watermarked"),
        ({"640": {"box": [0.6, 0.9, 0.3, 0.07]}, "1280": MARK}, "1280", "640-watermarked"),
        ({"640": MARK | {"text": "other"}, "1280": MARK}, "1280", "640-watermarked"),
        ({"640": TILES, "1280": TILES}, "1280", "640-watermarked"),
        ({"1280": MARK}, "1280", "640-watermarked"),
        ({"640": MARK}, "1280", "640-watermarked"),
    ],
    ids=["same", "own style", "enlarged", "other text", "tiled", "would gain", "would lose"],
)
def test_larger_source_must_have_the_same_watermark(
    marks: dict[str, object], listed: object, key: str
) -> None:
    photo = photo_of(LARGE, WATERMARKED, rendition("640-watermarked", "watermark", 640, 480))
    preset = Preset(name="p", stages={"watermark": {"renditions": ["640", listed]}})
    photo = with_slot(photo, "watermark", facts={"text": "Ana", "marks": marks})
    picture = sized_picture(photo.model_copy(update={"preset": preset}), Size(480), "avif")
    assert picture
    assert source_keys(picture)[0] == key
    assert served(picture.photo, Size(640))[1] == ("avif" if key.startswith("1280") else "jpeg")


def uploaded(data: bytes) -> tuple[Photo, dict[str, bytes]]:
    """Return the photo that ``resize`` makes of *data* by default, and its files."""
    output = resize(data, ResizeParameters())
    made = [
        rendition(p.name, "resize", p.width, p.height, format=p.format) for p in output.pictures
    ]
    photo = with_slot(photo_of(*made), "resize", facts=output.facts)
    size = {side: output.facts[side] for side in ("width", "height")}
    return photo.model_copy(update=size), {p.name: p.data for p in output.pictures}


def download(photo: Photo, files: dict[str, bytes], width: int, accepted: tuple[str, ...]) -> bytes:
    picture = negotiated_picture(photo, Size(width), accepted)
    assert picture
    if picture.source_suffices:
        return files[picture.source.key]
    keys, parameters = next(sources(picture))
    output = resize(files[keys[ORIGINAL]], ResizeParameters.model_validate(parameters))
    assert not output.facts
    return output.pictures[0].data


@pytest.mark.parametrize("has_fact", [True, False], ids=["current", "without the fact"])
def test_graphic_stays_crisp_if_avif_is_accepted(has_fact: bool) -> None:
    chart = Image.new("RGB", (700, 300), "white")
    for n in range(12):
        ImageDraw.Draw(chart).text((10 + 50 * n, 24 * n), f"Week {n}", "red", font_size=16)
    photo, files = uploaded(save(chart, "PNG"))
    assert photo.facts("resize")["graphic"]
    photo = photo if has_fact else with_slot(photo, "resize", facts={})
    assert download(photo, files, 1280, CHROME) == files["1280"]
    assert is_lossless_webp(download(photo, files, 256, CHROME))
    assert get_sampling(Image.open(BytesIO(download(photo, files, 256, ("jpeg",))))) == 0  # 4:4:4


def test_scaled_graphic_becomes_a_lossless_webp() -> None:
    """A watermarked crop reaches its last encoding like this."""
    chart = Image.new("RGB", (600, 400), "white")
    for n in range(20):
        ImageDraw.Draw(chart).line((30 * n, 0, 600 - 17 * n, 400), ("red", "blue")[n % 2], 2)
    scaled = save(chart.resize((320, 213), Image.Resampling.LANCZOS), "PNG")
    size = {"name": "w320", "width": 320, "format": "webp"}
    parameters = {"sizes": (), "renditions": [size], "size_of": "graphic"}
    assert is_lossless_webp(resize(scaled, ResizeParameters(**parameters)).pictures[0].data)


def test_graphic_that_is_stored_as_jpeg_is_never_a_lossy_webp() -> None:
    photo = with_slot(photo_of(LARGE), "resize", facts={"graphic": True})
    assert [served(photo, Size(width))[1] for width in (640, 1280)] == ["avif", "jpeg"]
    assert served(photo, Size(640), CHROME[1:]) == ("w640", "jpeg")


def test_small_photo_is_not_converted_at_its_own_size() -> None:
    photo, _ = uploaded(save(Image.open(SAMPLES / "cat-small.jpg"), "JPEG", quality=40))
    photo = photo.model_copy(update=DONE | {"bytes": 1_000_000})  # mostly metadata
    assert [served(photo, Size(width))[1] for width in (256, 640)] == ["avif", "jpeg"]


WEBP = rendition("1280", "resize", 1280, 960, format="webp")
PNG = rendition("1280", "resize", 1280, 960, format="png")
NO_ORIGINAL = {"format": "heic"}


@pytest.mark.parametrize(
    ("renditions", "changes", "format_"),
    [
        ((LARGE,), {}, "avif"),
        ((LARGE,), NO_ORIGINAL, "jpeg"),
        ((LARGE, rendition("2048", "resize", 2048, 1536)), NO_ORIGINAL, "avif"),
        ((LARGE, rendition("2048", "resize", 1400, 1050)), NO_ORIGINAL, "jpeg"),
        ((LARGE, WATERMARKED), {}, "jpeg"),
        ((LARGE,), {"preset": Preset(name="p", stages={"resize": {"quality": 50}})}, "jpeg"),
        ((WEBP,), {}, "webp"),
        ((PNG,), {}, "png"),
        ((PNG.model_copy(update={"bytes": 1_000_000}),), {}, "avif"),
    ],
)
def test_stored_file_is_converted_only_from_a_better_source(
    renditions: tuple[Rendition, ...], changes: dict, format_: str
) -> None:
    photo = photo_of(*renditions).model_copy(update=DONE | changes)
    assert served(photo, Size(1280)) == ("w1280", format_)
    assert served(photo, Size(1280, format="avif")) == ("w1280", "avif")


@pytest.mark.parametrize(
    ("table", "facts", "key"),
    [
        ({}, {}, "big"),
        ({"quality": 20}, {}, "1280"),
        ({"format": "avif"}, {}, "1280"),
        ({"background": "#000000"}, {"transparent": True}, "1280"),
    ],
)
def test_larger_source_must_not_be_coarser_or_on_another_background(
    table: dict[str, object], facts: dict[str, bool], key: str
) -> None:
    big = rendition("big", "resize", 2048, 1536, format=table.get("format", "jpeg"))
    preset = Preset(name="p", stages={"resize": {"renditions": [{"name": "big"} | table]}})
    photo = with_slot(photo_of(LARGE, big), "resize", facts=facts)
    picture = sized_picture(photo.model_copy(update={"preset": preset}), Size(960), "avif")
    assert picture
    assert source_keys(picture)[0] == key


def test_srcset_auto_is_signed_and_skips_names_of_renditions() -> None:
    photo = photo_of(SMALL, rendition("w320", "resize", 320, 320), serve="signed")
    signer = Signer(secrets=(b"a secret of this test",))
    document = status_document(photo, PublicUrl(signer=signer))
    paths, query = {w: f"/photos/{photo.id}/w{w}" for w in (160, 480, 640)}, "v=" + "0" * 16
    assert document.srcset_auto == ", ".join(
        f"{signer.sign(path, query)} {width}w" for width, path in paths.items()
    )
    assert "sig=" not in unsigned(document).model_dump_json()


def test_hash_changes_with_every_input() -> None:
    size = Size(320)
    other = rendition("1280", "resize", 1280, 960).model_copy(update={"sha256": "f" * 64})
    pictures = [
        sized_picture(photo_of(LARGE), size, "jpeg"),
        sized_picture(photo_of(LARGE), size, "webp"),
        sized_picture(photo_of(LARGE), Size(480), "jpeg"),
        sized_picture(photo_of(other), size, "jpeg"),
        sized_picture(photo_of(LARGE).model_copy(update={"focal_point": (0.1, 0.9)}), size, "jpeg"),
    ]
    assert len({picture.sha256 for picture in pictures if picture}) == len(pictures)
    again = sized_picture(photo_of(LARGE), size, "jpeg")
    assert again
    assert pictures[0]
    assert again.sha256 == pictures[0].sha256


@pytest.mark.parametrize("reserved", [(), ("1280",)])
def test_crop_is_cut_from_a_clean_rendition_only_if_that_is_public(
    reserved: tuple[str, ...],
) -> None:
    clean = rendition("1280", "resize", 1280, 960)
    photo = photo_of(
        clean, rendition("1280-watermarked", "watermark", 1280, 960), reserved=reserved
    )
    crop = sized_picture(photo, Size(640, 360, ratio=(16, 9)), "jpeg")
    assert crop
    assert crop.unwatermarked == (None if reserved else clean)


@pytest.mark.parametrize(
    ("source", "name", "expected"),
    [
        ((400, 300), "w640-16x9", (400, 225)),
        ((400, 300), "w640-9x16", (168, 299)),
        ((4000, 3000), "w99999-1x1", (3000, 3000)),
    ],
)
def test_small_photo_gives_its_largest_crop(
    source: tuple[int, int], name: str, expected: tuple[int, int]
) -> None:
    size = Size.parse(name)
    assert size
    crop = negotiated_picture(photo_of(rendition("a", "resize", *source)), size, ())
    assert crop
    assert crop.dimensions == expected
    assert Size.parse(crop.size.name) == crop.size  # so the worker makes the same picture
