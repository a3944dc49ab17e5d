"""Whatever is written into a rendition reads back equal, so that its privacy check passes."""

import random
from collections.abc import Mapping
from typing import get_args

import pytest
from PIL import Image

from photo_pipeline.domain.presets.metadata import Keepable, MetadataParameters
from photo_pipeline.domain.values.stage import ORIGINAL, Subject
from photo_pipeline.domain.values.texts.fields import FIELDS, SENT
from photo_pipeline.imaging.checks.privacy import privacy
from photo_pipeline.imaging.encode import WRITTEN
from photo_pipeline.imaging.metadata.file_metadata import read_metadata, save_options
from photo_pipeline.imaging.metadata.upload import fitted, read_upload
from photo_pipeline.pipeline.stages import resize, watermark
from support.pictures import save

pytestmark = pytest.mark.slow_variants

PICTURE = Image.new("RGB", (8, 8), "teal")
KEEP_ALL = MetadataParameters(keep=get_args(Keepable))
CAMERA_CAPTIONS = ("SONY DSC", "OLYMPUS DIGITAL CAMERA", "DCIM folder on a card", "Digital Camera")
TEXTS = (
    *CAMERA_CAPTIONS,
    *("0", "x", "abc", "abcd", "1/0", "0/0", "28/10", "-5", "70000", "1e3", "٤٢", "None", " ", ";"),
    *("Ada; Bob", "Ada;Bob", "Ada ;  ; Bob;", "; Ada", "Ada;; Bob", "Example, Ada", "?", "{0} %s"),
    *("two\r\nlines", "a\tb", "a\0b", "no\xa0break", "wide\u3000space", "soft\xadhyphen"),
    *("<b>R&D</b>", "&amp;", "]]>", "<!-- x -->", '"a" \'b\'', "C:\\DCIM\\", 'encoding="latin-1"'),
    *("José", "Jose\u0301", "Ã©", "\ufeffBOM", "\ufffd", "写真", "\u202bصورة\u202c", "👩\u200d🚀"),
    *("https://example.org/?a=1&b=ü #x", "http://", "0000:00:00 00:00:00", "    :  :  ", "+13:00"),
    *("prohibited", "DMI-OTHER", "digsrctype:newCode", "equirectangular", "999999", "0.001"),
    *("word " * 300, "word; " * 300, "語" * 1200, '"' * 200, "x" * 999 + "; y"),
)  # fmt: skip


def assert_reads_back(fields: Mapping[str, str], format_: str) -> None:
    data = save(PICTURE, format_, speed=10, **save_options(format_, fields))
    read = read_metadata(data)
    receipt = privacy(data, read, fields)
    assert not receipt.found, fields
    assert receipt.kept == read.fields == fields


def kept_of_file(texts: Mapping[str, str]) -> dict[str, str]:
    """Return the fields for a rendition of a file whose metadata has *texts*."""
    in_xml = {name: text.replace("\0", " ") for name, text in texts.items()}
    upload = read_upload(save(PICTURE, "png", **save_options("png", in_xml)))
    return fitted(upload.fields_to_write(KEEP_ALL), (2000, 1000), is_whole=True)


@pytest.mark.parametrize("format_", WRITTEN)
def test_typed_texts_read_back_equal(format_: str) -> None:
    upload = read_upload(save(PICTURE))
    for text in TEXTS:
        typed = {"texts": dict.fromkeys(FIELDS.keys() & SENT, text), "alt_text": text}
        assert_reads_back(upload.fields_to_write(KEEP_ALL.model_copy(update=typed)), format_)


@pytest.mark.slow
@pytest.mark.parametrize("format_", WRITTEN)
def test_texts_of_a_file_read_back_equal(format_: str) -> None:
    for text in TEXTS:
        assert_reads_back(kept_of_file(dict.fromkeys(FIELDS, text)), format_)


@pytest.mark.slow
def test_mixed_texts_read_back_equal() -> None:
    choose = random.Random(1)  # noqa: S311  # the same texts each time
    for _ in range(50):
        texts = {name: "".join(choose.sample(TEXTS, choose.randint(1, 3))) for name in FIELDS}
        assert_reads_back(kept_of_file(texts), "png")


def test_panorama_sizes_that_scale_out_of_range_are_dropped() -> None:
    sizes = dict.fromkeys(("area_width", "area_height", "area_left", "area_top"), "10")
    sphere = {"projection": "cylindrical", "sphere_width": "20000", "sphere_height": "10000"}
    fields = kept_of_file(sizes | sphere)
    assert_reads_back(fields, "jpeg")
    assert fields == {"projection": "cylindrical"}


@pytest.mark.parametrize("caption", CAMERA_CAPTIONS)
def test_typed_caption_like_a_camera_default_stays(caption: str) -> None:
    texts = {"caption": caption}
    photo = save(PICTURE.resize((400, 300)), "jpeg")
    parameters = resize.STAGE.for_photo(
        resize.ResizeParameters(sizes=(400,), metadata=KEEP_ALL),
        Subject(texts=texts),
    )
    (rendition,) = resize.resize({ORIGINAL: photo}, parameters).pictures
    style = watermark.WatermarkParameters(text="Ada", renditions=(rendition.name,))
    (copy,) = watermark.STAGE.transform({rendition.name: rendition.data}, style).pictures
    assert read_metadata(rendition.data).fields == read_metadata(copy.data).fields == texts
