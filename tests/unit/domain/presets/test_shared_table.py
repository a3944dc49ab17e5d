"""The table ["*"] has the defaults of a site's own presets."""

import json
import random
from dataclasses import replace
from pathlib import Path

import pytest

from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.presets.preset import Presets
from photo_pipeline.domain.presets.shared import make_site_presets
from photo_pipeline.errors import SettingsError
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.settings import read_settings
from support.paths import ROOT
from support.presets import STAGES

CHECKS = 'gate = "hold"\nwatermark = false\ndetect.review_text = ["phone"]\n'
AVATAR = "[avatar]\nresize.sizes = [256]\n"
SHARED = f'["*"]\n{CHECKS}'


@pytest.fixture
def read(tmp_path: Path):
    def read(text: str) -> Presets:
        file = tmp_path / "presets.toml"
        file.write_bytes(text.encode())
        variables = {"PHOTO_PRESETS_FILE": str(file), "PHOTO_SIGNING_SECRETS": "s" * 32}
        return read_plans(read_settings(variables)).presets

    return read


def versions(presets: Presets) -> dict[str, str]:
    return {preset.name: preset.version for preset in presets}


def test_only_own_presets_get_all_shared_lines(read) -> None:
    presets = read(f"{SHARED}{AVATAR}[web]\n")

    clean = {each.name for each in presets if "watermark" not in each.stages}
    assert clean == presets.own_names == {"default", "avatar", "web"}
    assert all(each.stages["detect"].get("review_text") for each in presets)
    assert "watermark" not in presets.named("default").description


@pytest.mark.parametrize(
    ("own", "result"),
    [
        ("detect.min_face = 0.8", CHECKS + "detect.min_face = 0.8"),
        ("detect = true", CHECKS),
        ('Detect.Review-Text = ["url"]', CHECKS.replace('"phone"', '"phone", "url"')),
        ("detect.review_text = []", 'gate = "hold"\nwatermark = false'),
        ('GATE = "off"\ndetect = false', "watermark = false\ndetect = false"),
        ('watermark.text = "A"', CHECKS.replace("watermark = false", 'watermark.text = "A"')),
        ("watermark = true", CHECKS.replace("watermark = false", "")),
    ],
)
def test_tables_are_merged_and_other_values_override(read, own, result) -> None:
    merged = read(f"{SHARED}[shop]\n{own}").named("shop")

    assert merged == read(f"[shop]\n{result}").named("shop")


def test_own_rules_are_added_to_the_shared_ones(read) -> None:
    text = '["*"]\ndetect.rules.weapons = ["a gun"]\n[shop]\ndetect.rules.drugs = ["pills"]'

    assert set(read(text).named("shop").stages["detect"]["rules"]) == {"weapons", "drugs"}


@pytest.mark.parametrize(
    "text",
    [
        f"{AVATAR}{SHARED}",
        f"['*']\n{CHECKS}{AVATAR}",
        f'[ "*" ]\n{CHECKS}{AVATAR}',
        f"[\u201c*\u201d]\n{CHECKS}{AVATAR}",
        f"\ufeff{SHARED}{AVATAR}".replace("\n", "\r\n"),
        f'["*"]\ngate = "hold"\nwatermark = false\n{AVATAR}["*".detect]\nreview_text = "phone"',
        "".join(f'"*".{line}\n' for line in CHECKS.splitlines()) + AVATAR,
    ],
)
def test_other_spellings_give_the_same_presets(read, text) -> None:
    assert versions(read(text)) == versions(read(SHARED + AVATAR))


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        (f"[*]\n{CHECKS}", "the star needs quotes"),
        ("[*.detect]\nreview = 0.1", "the star needs quotes"),
        ('*.gate = "hold"', "the star needs quotes"),
        (f"{SHARED}{AVATAR}{SHARED}", "may occur only once"),
        (f'{AVATAR}"*".gate = "hold"', r'avatar\.\*: write .* under the header \["\*"]'),
        ('["*.detect"]\nreview = 0.1', r'under the header \["\*"]'),
        (f'[["*"]]\n{CHECKS}', "must be one table"),
        (f'{SHARED}[shop]\ngate = "off"\nGate = "hold"', r"shop\.Gate"),
    ],
)
def test_mistake_is_named(read, text, cause) -> None:
    with pytest.raises(SettingsError, match=cause):
        read(text)


@pytest.mark.parametrize(
    ("line", "start"),
    [
        ('detect.reveiw_text = ["url"]', "*.detect.reveiw_text: unknown key"),
        ('gate = "held"', "*.gate: must be"),
        ('gat = "hold"', "*.gat: unknown key"),
        ("detect.review = 2", "*.detect.review: must be"),
    ],
)
def test_error_in_a_shared_line_names_the_star_once(read, line, start) -> None:
    with pytest.raises(SettingsError) as raised:
        read(f'["*"]\n{line}\n{AVATAR}[shop]\ndetect.min_face = 0.8')

    message = raised.value.message
    assert message.startswith(f"PHOTO_PRESETS_FILE: {start}")
    assert message.count("*") == 1
    assert not any(f"{name}." in message for name in ("default", "avatar", "shop"))


def test_shared_line_that_does_not_suit_one_preset_names_that_preset(read) -> None:
    with pytest.raises(SettingsError, match=r": avatar\.detect: reads rendition '640'"):
        read(f'["*"]\ndetect.blur_faces = ["640"]\n{AVATAR}')


def test_warning_about_a_shared_line_names_the_star_once(read) -> None:
    watermark = 'watermark = { text = "{name}" }'
    presets = read(f'["*"]\n{watermark}\n{AVATAR}[shop]')

    assert [warning.key for warning in presets.warnings] == ["*.watermark.text"]


VALUES = {
    "gate": ["off", "hold", "block"],
    "serve": ["public", "signed"],
    "on_demand": [True, False],
    "resize.sizes": [[256], [1280, 640]],
    "resize.metadata.keep": [["copyright"], ["creator", "caption"]],
    "watermark.text": ["A", "B"],
    "watermark.unmarked": ["served", "withheld"],
    "detect.review": [0.1, 0.3],
    "detect.review_text": [["phone"], ["phone", "url"]],
    "detect.rules.weapons": [["a gun"], ["a gun", "a knife"]],
    "detect.rules.drugs": [["pills"]],
}


def as_toml(tables: dict[str, dict]) -> str:
    lines = []
    for name, table in tables.items():
        lines.append(f'["{name}"]')
        lines += [f"{key} = {json.dumps(value)}" for key, value in table.items()]
    return "\n".join(lines)


@pytest.mark.slow_variants
@pytest.mark.parametrize("seed", range(20))
def test_shared_line_equals_that_line_in_each_preset(read, seed) -> None:
    chance = random.Random(seed)  # noqa: S311

    def random_lines() -> dict:
        keys = chance.sample(sorted(VALUES), chance.randint(1, 5))
        return {key: chance.choice(VALUES[key]) for key in keys}

    own = {name: random_lines() for name in ("default", "avatar", "shop")}
    shared = random_lines()

    while shared:  # remove the lines one by one
        repeated = {name: shared | lines for name, lines in own.items()}
        with_star, without_star = read(as_toml(own | {"*": shared})), read(as_toml(repeated))
        assert list(map(with_star.named, own)) == list(map(without_star.named, own))
        shared.popitem()


RULES = (
    '["*"]\ngate = "hold"\nwatermark = false\n'
    'detect.rules.weapon = ["a knife", "a gun"]\ndetect.rules.drugs = ["pills"]\n'
)
LISTS = f'{RULES}detect.review_words = ["casino", "bet"]\ndetect.review_text = ["phone", "url"]\n'
LOGO = f'["*"]\nwatermark.image_file = "{ROOT}/docs/pictures/logo.png"\n'


def detection(presets: Presets, name: str) -> DetectParameters:
    return DetectParameters.model_validate(presets.named(name).stages["detect"])


@pytest.mark.parametrize(
    ("line", "result"),
    [
        ('detect.review_words = ["replica"]', 'detect.review_words = "casino, bet, replica"'),
        ('Detect.Review-Words = "Casino, fake"', 'detect.review_words = "bet, Casino, fake"'),
        ('detect.review_text = ["email", "URL"]', 'detect.review_text = "phone, email, url"'),
        ('detect.rules.Weapon = ["a gun", "a bow"]', 'detect.rules.Weapon = "a knife,a gun,a bow"'),
    ],
)
def test_list_with_a_new_entry_is_added_to_the_shared_list(read, line, result) -> None:
    presets = read(f"{LISTS}[bags]\n{line}\n[complete]\n{result}")

    assert detection(presets, "bags") == detection(presets, "complete")
    assert presets.warnings == ()


@pytest.mark.parametrize("words", [[], ["BET"], ["replica", "bet", "Casino"]])
def test_subset_or_superset_replaces_the_shared_list(read, words) -> None:
    presets = read(f"{LISTS}[bags]\ndetect.review_words = {words}")

    assert list(detection(presets, "bags").review_words) == words


def test_two_lists_of_the_former_maximum_length_can_be_added(read) -> None:
    def lines(word: str) -> str:
        words = [f"{word} {number}" for number in range(500)]
        return f"detect.review_words = {words}\ndetect.rules.things = {words[:200]}\n"

    bags = detection(read(f'["*"]\n{lines("shared")}[bags]\n{lines("own")}'), "bags")

    assert (len(bags.review_words), len(bags.rules["things"])) == (1000, 400)


@pytest.mark.parametrize(
    ("lines", "listed"), [({}, ("vision", "logos")), ({"vision": False}, ("logos",))]
)
def test_added_review_stage_keeps_the_shared_ones_that_run(lines, listed) -> None:
    stages = {"logos": STAGES["vision"], **STAGES}
    shared = {"vision": True, "detect": {"review_stages": ["vision"]}}
    own = {"logos": True, "detect": {"review_stages": ["logos"]}, **lines}

    presets = make_site_presets({}, {"*": shared, "bags": own}, stages)

    assert detection(presets, "bags").review_stages == listed


@pytest.mark.parametrize(
    ("lines", "renditions", "runs"),
    [({}, (), False), ({"vision": True}, (), True), ({}, ("outlined",), True)],
)
def test_preset_without_detect_skips_a_shared_review_stage(lines, renditions, runs) -> None:
    stages = STAGES | {"vision": replace(STAGES["vision"], writes=lambda _: renditions)}
    shared = {"vision": True, "detect": {"review_stages": ["vision"]}}

    presets = make_site_presets({}, {"*": shared, "passport": {"detect": False, **lines}}, stages)

    assert ("vision" in presets.named("passport").stages) is runs
    assert "vision" in presets.named("default").stages


@pytest.mark.parametrize(
    ("line", "rules"),
    [
        ("detect.rules.weapon = []", {"drugs"}),
        ("Detect.Rules.Weapon = false", {"drugs"}),
        ('detect.rules = {weapon = false, pet = ["a cat"]}', {"drugs", "pet"}),
        ("detect.rules = false", set()),
        ("detect.rules = []", set()),
        ("detect.rules = {}", {"weapon", "drugs"}),
    ],
)
def test_preset_declines_shared_rules(read, line, rules) -> None:
    presets = read(f"{RULES}[kitchen]\n{line}\n[shop]")

    assert set(presets.named("kitchen").stages["detect"].get("rules", ())) == rules
    assert set(presets.named("shop").stages["detect"]["rules"]) == {"weapon", "drugs"}


@pytest.mark.parametrize("value", ["[]", "false"])
def test_declining_a_misspelt_rule_is_refused(read, value) -> None:
    with pytest.raises(SettingsError, match=r'wepon: must .* or name a rule of \["\*"]'):
        read(f"{RULES}[kitchen]\ndetect.rules.wepon = {value}")


THRESHOLD = f"{RULES}detect.rule_thresholds.weapon = 0.5\n"


@pytest.mark.parametrize(
    ("lines", "threshold"),
    [
        ("detect.min_rule = 0.1", 0.1),
        ('Detect.Min-Rule = "0.1"', 0.1),
        ("detect.min_rule = 0.7", 0.5),
        ("detect.min_tag = 0.1", 0.5),
        ("detect.min_rule = 0.1\ndetect.Rule-Thresholds.Weapon = 0.6", 0.6),
    ],
)
def test_lower_threshold_applies_unless_the_preset_names_the_rule(read, lines, threshold) -> None:
    presets = read(f"{THRESHOLD}[shop]\n[strict]\n{lines}")

    assert detection(presets, "strict").threshold_of("weapon") == threshold
    assert detection(presets, "shop").threshold_of("weapon") == 0.5
    assert presets.warnings == ()


def test_own_text_replaces_the_shared_logo(read) -> None:
    presets = read(f'{LOGO}[proof]\nwatermark.text = "PROOF"\n[shop]\nwatermark.tile = true')

    assert not presets.named("proof").stages["watermark"].get("image")
    assert presets.named("proof").stages["watermark"]["text"] == "PROOF"
    assert presets.named("shop").stages["watermark"]["image"]


@pytest.mark.parametrize("key", ["image", "image_file", "Image-File"])
def test_preset_declines_the_shared_logo(read, key) -> None:
    proof = '[proof]\nwatermark.text = "PROOF"\n'

    presets = read(f"{LOGO}{proof}watermark.{key} = false")

    assert presets.named("proof") == read(proof).named("proof")
    assert presets.named("default").stages["watermark"]["image"]
    assert presets.warnings == ()
