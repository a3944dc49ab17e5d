"""Digital source types and data mining, however programs spell them."""

import pytest

from photo_pipeline.domain.values.provenance import (
    data_mining_uri,
    is_reserved,
    make_origin,
    read_data_mining,
    read_source_type,
    read_uses,
)

IPTC = "cv.iptc.org/newscodes/digitalsourcetype/"
PLUS = "http://ns.useplus.org/ldf/vocab/"


@pytest.mark.parametrize(
    ("value", "code"),
    [
        (f"http://{IPTC}trainedAlgorithmicMedia", "trainedAlgorithmicMedia"),
        (f"https://{IPTC}trainedAlgorithmicMedia/", "trainedAlgorithmicMedia"),
        ("digsrctype:digitalCapture", "digitalCapture"),
        ("trainedalgorithmicmedia", "trainedAlgorithmicMedia"),
        (f"http://{IPTC}somethingNewOfIptc", "somethingNewOfIptc"),
        ("https://cv.iptc.org/newscodes/digitalSourceType/DigitalCapture", "digitalCapture"),
        ('{"Label":"1","ContentProducer":"Anna"}', "trainedAlgorithmicMedia"),
        ('{"AIGC": {"Label": 1}}', "trainedAlgorithmicMedia"),
        ('{"Label":"2","ContentProducer":"Anna"}', ""),
        ("AnnaMuster", ""),
        (f"http://{IPTC}48.85", ""),
        ("a long story about the house of Anna", ""),
    ],
)
def test_source_types_become_codes(value: str, code: str) -> None:
    assert read_source_type(value) == code


@pytest.mark.parametrize(
    ("value", "word", "reserved"),
    [
        (f"{PLUS}DMI-PROHIBITED-AIMLTRAINING", "prohibited-ai-training", True),
        ("DMI-PROHIBITED", "prohibited", True),
        (f"{PLUS}DMI-PROHIBITED-SEECONSTRAINT", "prohibited-seeconstraint", True),
        (f"{PLUS}DMI-ALLOWED", "allowed", False),
        (f"{PLUS}DMI-UNSPECIFIED", "", None),
        ("ask Anna", "", None),
        ("Anna", "", None),
    ],
)
def test_data_mining_becomes_a_word(value: str, word: str, reserved: bool | None) -> None:
    assert read_data_mining(value) == word
    assert is_reserved(word) is reserved
    if word:
        assert data_mining_uri(word) == PLUS + value.removeprefix(PLUS)


@pytest.mark.parametrize(
    ("value", "word"),
    [
        ("https://ns.useplus.org/LDF/vocab/DMI-PROHIBITED/", "prohibited"),
        ("plus:DMI-PROHIBITED-AIMLTRAINING", "prohibited-ai-training"),
        ("dmi-prohibited-genaimltraining", "prohibited-generative-ai-training"),
        ("Prohibited", "prohibited"),
        ("allowed", "allowed"),
    ],
)
def test_other_spellings_of_data_mining_are_read(value: str, word: str) -> None:
    assert read_data_mining(value) == word


@pytest.mark.parametrize(
    ("data_mining", "training", "generative", "word"),
    [
        ("notAllowed", "notAllowed", "notAllowed", "prohibited"),
        ("constrained", "allowed", "allowed", "prohibited"),
        ("allowed", "notAllowed", "notAllowed", "prohibited-ai-training"),
        ("", "", "notAllowed", "prohibited-generative-ai-training"),
        ("allowed", "allowed", "allowed", "allowed"),
        ("allowed", "", "", ""),
    ],
)
def test_uses_in_a_manifest_become_a_word(
    data_mining: str, training: str, generative: str, word: str
) -> None:
    uses = {"data_mining": data_mining, "ai_training": training}
    assert read_uses({**uses, "ai_generative_training": generative}) == word


@pytest.mark.parametrize(
    ("source_type", "system", "ai"),
    [
        ("trainedAlgorithmicMedia", None, True),
        ("compositeSynthetic", None, True),
        ("algorithmicMedia", None, False),
        ("digitalCapture", None, False),
        (None, "Example Diffusion", True),
    ],
)
def test_ai_is_a_source_type_or_a_system(
    source_type: str | None, system: str | None, ai: bool
) -> None:
    origin = make_origin(source_type, system, told_by="xmp")
    assert origin is not None
    assert (origin.source_type, origin.ai_system, origin.ai) == (source_type, system, ai)


def test_file_without_provenance_has_no_origin() -> None:
    assert make_origin(None, "", told_by="xmp") is None
