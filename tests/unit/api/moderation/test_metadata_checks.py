"""The texts in the metadata of pictures, and the camera's name, are checked like a caption."""

import pytest
from PIL import Image

from photo_pipeline.domain.presets.detect import CONTACT_KINDS
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.published_texts import text_flags
from photo_pipeline.imaging.metadata.upload import read_upload
from support.labelled_photos import packet
from support.paths import SAMPLES
from support.pictures import save
from support.pipeline import make_photo
from support.text_site import (  # noqa: F401
    CHECKS,
    STAGES,
    TextSite,
    all_stages_in_one_process,
    preset,
    text_site,
)

WORDS = "Free money"
BY = "creativecommons.org/licenses/by/4.0/"
RIGHTS = ("copyright", "creator", "licence")
FURTHER_TEXTS = (
    *("credit", "usage_terms", "web_statement", "licence", "licensor_url", "constraints"),
    *("ai_system", "ai_system_version", "digital_source_type", "data_mining"),
)
ALL_CHECKS = {"review_text": list(CONTACT_KINDS), "review_words": [WORDS, "sa"]}
PRESETS = make_presets(
    {
        "rights": preset(*RIGHTS, **ALL_CHECKS),
        "bare": preset(**ALL_CHECKS),
        "original": preset(**ALL_CHECKS) | {"watermark": {"renditions": ["original"]}},
    },
    STAGES,
)


def flags(preset_name: str = "rights", **embedded: str) -> list[str]:
    """Return the flags of a photo whose file has the *embedded* texts."""
    photo = make_photo(tuple(STAGES), preset=PRESETS.named(preset_name), embedded=embedded)
    return [flag.name for flag in text_flags(photo)]


@pytest.mark.parametrize("name", FURTHER_TEXTS)
def test_text_of_the_file_is_checked_if_a_picture_keeps_it(name: str) -> None:
    texts = {name: WORDS}
    if name == "licence":  # it must be a URL; "sa" is a listed word
        texts[name] = "https://creativecommons.org/licenses/by-sa/4.0/"
    assert (flags(**texts), flags("original", **texts)) == (["word"], ["word"])
    assert flags("bare", **texts) == []


@pytest.mark.parametrize("name", ["make", "model", "lens_model"])
def test_camera_is_checked_although_no_picture_keeps_it(name: str) -> None:
    assert flags("bare", **{name: WORDS}) == ["word"]


def test_texts_that_visitors_never_get_are_not_checked() -> None:
    assert flags(city=WORDS, people=WORDS, job_id="0171 555 0199", iso="2025550143") == []


@pytest.mark.parametrize(
    "name",
    [
        "OLYMPUS OPTICAL CO.,LTD",
        "EF100-400mm f/4.5-5.6L IS II USM",
        "150.0-600.0 mm f/5.0-6.3",
        "LUMIX G VARIO 100-300/F4.0-5.6",
        "OLYMPUS M.12-100mm F4.0",
        "iPhone 15 Pro back triple camera 6.765mm f/1.78",
        "Pixel 8 Pro back camera 6.9mm f/1.68",
        "150-600mm F5-6.3 DG OS HSM | Contemporary 015",
        "TAMRON 28-200mm F/2.8-5.6 Di III RXD A071",
        "VARIO-ELMARIT 1:2.8-4.0/24-90 ASPH. OIS",
        "DC VARIO-ELMARIT 1:2.8-4.0/9.1-146 ASPH.",
        "VARIO-ELMAR-SL 1:5-6.3/100-400",
        "18.0-135.0 mm f/3.5-5.6",
        "2201116SG",
    ],
)
def test_ordinary_equipment_is_no_contact_detail(name: str) -> None:
    assert flags(lens_model=name) == []


@pytest.mark.parametrize(
    "notice",
    [
        f"(c) 2018 Ada, CC BY 4.0, https://{BY}",
        f"Some rights reserved ({BY}).",
        "http://creativecommons.org/licenses/by-nc-nd/2.5/es/deed.es",
        "https://CreativeCommons.org/licenses/by-nc/3.0/igo/legalcode",
        "https://creativecommons.org/publicdomain/zero/1.0",
    ],
)
def test_creative_commons_licence_is_no_contact_detail(notice: str) -> None:
    assert flags(copyright=notice, usage_terms=notice, licence=notice) == []


@pytest.mark.parametrize(
    "notice",
    [
        f"https://{BY} www.pills.example",
        f"https://not{BY}",
        f"https://pills.{BY}",
        f"https://pills.example/{BY}",
        f"https://pills.example/?from=https://{BY}",
        f"https://{BY}pills",
        f"https://{BY}?to=pills",
        f"https://{BY}../../../pills",
        "https://creativecommons.org.pills.example/licenses/by/4.0/",
        "https://creativecommons.org/users/pills",
        "https://créativecommons.org/licenses/by/4.0/",
        "https://\N{CYRILLIC SMALL LETTER ES}reativecommons.org/licenses/by/4.0/",
    ],
)
def test_other_url_is_a_contact_detail(notice: str) -> None:
    assert flags(usage_terms=notice) == ["url"]


def test_listed_word_counts_inside_the_url_of_a_licence() -> None:
    assert flags(licence="https://creativecommons.org/licenses/by-sa/4.0/") == ["word"]


def test_no_sample_is_held_for_its_texts() -> None:
    texts = {path.name: read_upload(path.read_bytes()).embedded for path in SAMPLES.glob("*.jpg")}
    assert any(BY in each.get("copyright", "") for each in texts.values())
    assert [name for name, each in texts.items() if flags(**each)] == []


@pytest.mark.mongodb
async def test_run_holds_a_photo_for_the_credit_of_its_file(site: TextSite) -> None:
    site.change_presets(default=preset(*RIGHTS, **CHECKS))
    xmp = packet({"photoshop:Credit": WORDS})
    await site.upload(save(Image.new("RGB", (200, 100)), "JPEG", xmp=xmp))
    assert (await site.verdict(), await site.is_served()) == ("review", False)


@pytest.mark.mongodb
@pytest.mark.parametrize("name", ["credit", "usage_terms"])
async def test_edit_holds_an_approved_photo_at_once(site: TextSite, name: str) -> None:
    site.change_presets(default=preset(*RIGHTS, **CHECKS))
    await site.upload()
    await site.review("approve")
    await site.edit(run=False, **{name: WORDS})
    assert (await site.verdict(), await site.is_served()) == ("review", False)
