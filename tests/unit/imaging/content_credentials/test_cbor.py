"""All well-formed CBOR is read, within limits."""

import math
from typing import Any

import pytest
from cbor2 import CBORSimpleValue, undefined

from photo_pipeline.imaging.containers.boxes import make_box
from photo_pipeline.imaging.content_credentials import cbor
from photo_pipeline.imaging.content_credentials.jumbf import cbor_box, superbox
from photo_pipeline.imaging.content_credentials.labels import read_labels
from support.labelled_photos import SOURCE_TYPE

ONE_TO_25 = "0102030405060708090a0b0c0d0e0f101112131415161718181819"

# The examples of RFC 8949, appendix A. The first are those that our manifests could contain.
WRITTEN = {
    "00": 0, "01": 1, "0a": 10, "17": 23, "1818": 24, "1819": 25, "1864": 100, "1903e8": 1000,
    "1a000f4240": 10**6, "1b000000e8d4a51000": 10**12, "1bffffffffffffffff": 2**64 - 1,
    "3bffffffffffffffff": -(2**64), "20": -1, "29": -10, "3863": -100, "3903e7": -1000,
    "f4": False, "f5": True, "f6": None, "40": b"", "4401020304": b"\1\2\3\4",
    "60": "", "6161": "a", "6449455446": "IETF", "62225c": '"\\', "62c3bc": "ü", "63e6b0b4": "水",
    "64f0908591": "\U00010151",
    "80": [], "83010203": [1, 2, 3], "8301820203820405": [1, [2, 3], [4, 5]],
    f"9819{ONE_TO_25}": list(range(1, 26)),
    "a0": {}, "a201020304": {1: 2, 3: 4}, "a26161016162820203": {"a": 1, "b": [2, 3]},
    "826161a161626163": ["a", {"b": "c"}],
    "a56161614161626142616361436164614461656145": {key: key.upper() for key in "abcde"},
}  # fmt: skip
FLOATS_AND_SIMPLE = {
    "f90000": 0.0, "f98000": -0.0, "f93c00": 1.0, "fb3ff199999999999a": 1.1, "f93e00": 1.5,
    "f97bff": 65504.0, "fa47c35000": 100000.0, "fa7f7fffff": 3.4028234663852886e38,
    "fb7e37e43c8800759c": 1e300, "f90001": 5.960464477539063e-8, "f90400": 0.00006103515625,
    "f9c400": -4.0, "fbc010666666666666": -4.1,
    **dict.fromkeys(("f97c00", "fa7f800000", "fb7ff0000000000000"), math.inf),
    **dict.fromkeys(("f97e00", "fa7fc00000", "fb7ff8000000000000"), math.nan),
    **dict.fromkeys(("f9fc00", "faff800000", "fbfff0000000000000"), -math.inf),
    "f7": undefined, "f0": CBORSimpleValue(16), "f8ff": CBORSimpleValue(255),
}  # fmt: skip
TAGGED = {
    "c249010000000000000000": b"\1" + bytes(8),
    "c349010000000000000000": b"\1" + bytes(8),
    "c074323031332d30332d32315432303a30343a30305a": "2013-03-21T20:04:00Z",
    "c11a514b67b0": 1363896240,
    "c1fb41d452d9ec200000": 1363896240.5,
    "d74401020304": b"\1\2\3\4",
    "d818456449455446": b"dIETF",
    "d82076687474703a2f2f7777772e6578616d706c652e636f6d": "http://www.example.com",
}
INDEFINITE = {
    "5f42010243030405ff": b"\1\2\3\4\5",
    "7f657374726561646d696e67ff": "streaming",
    "9fff": [],
    "9f018202039f0405ffff": [1, [2, 3], [4, 5]],
    "9f01820203820405ff": [1, [2, 3], [4, 5]],
    "83018202039f0405ff": [1, [2, 3], [4, 5]],
    "83019f0203ff820405": [1, [2, 3], [4, 5]],
    f"9f{ONE_TO_25}ff": list(range(1, 26)),
    "bf61610161629f0203ffff": {"a": 1, "b": [2, 3]},
    "826161bf61626163ff": ["a", {"b": "c"}],
    "bf6346756ef563416d7421ff": {"Fun": True, "Amt": -2},
}


def decoded(digits: str) -> Any:
    return cbor.decode(bytes.fromhex(digits))


def test_examples_of_the_rfc_are_read() -> None:
    for digits, value in (WRITTEN | FLOATS_AND_SIMPLE | TAGGED | INDEFINITE).items():
        assert repr(decoded(digits)) == repr(value)  # tells 1 from 1.0, and compares NaN


def test_values_are_written_in_their_shortest_form_and_their_own_order() -> None:
    for digits, value in WRITTEN.items():
        assert cbor.encode(value).hex() == digits
    assert cbor.encode({"b": 1, "a": 2}).hex() == "a2616201616102"


def test_shared_reference_makes_no_cycle() -> None:
    assert decoded("d81c81d81d00") == [0]


@pytest.mark.parametrize("level", ["81", "a160", "c6"], ids=["array", "map", "tag"])
def test_deep_nesting_is_refused(level: str) -> None:
    decoded(level * (cbor.MAX_DEPTH - 1) + "00")
    for depth in (cbor.MAX_DEPTH, 500_000):
        with pytest.raises(ValueError, match="depth"):
            decoded(level * depth + "00")


@pytest.mark.parametrize("head", ["5b", "7b", "9b", "bb", "5f5b", "7f7b"])
def test_huge_declared_length_is_refused(head: str) -> None:
    for length in (2**31, 2**40, 2**63 - 1, 2**64 - 1):
        with pytest.raises(ValueError, match="invalid CBOR"):
            decoded(f"{head}{length:016x}0000")


@pytest.mark.parametrize("digits", ["", "0000", "19", "1c", "ff", "9f01", "bf01ff", "62c328"])
def test_malformed_data_is_refused(digits: str) -> None:
    with pytest.raises(ValueError, match="invalid CBOR"):
        decoded(digits)


def test_large_map_with_arrays_as_keys_is_refused() -> None:
    with pytest.raises(ValueError, match="key"):
        decoded("bf" + "812000" * cbor.MAX_BYTES_WITH_ANY_KEYS + "ff")


def test_ai_label_is_read_from_a_map_of_indefinite_length() -> None:
    actions = [{"action": "c2pa.created", "digitalSourceType": SOURCE_TYPE}]
    assertion = b"\xbf" + cbor.encode("actions") + cbor.encode(actions) + b"\xff"
    store = superbox(b"cbor", "c2pa.actions.v2", make_box(b"cbor", assertion))
    assert read_labels(store).source_type == "trainedAlgorithmicMedia"


def test_refused_assertion_does_not_hide_a_later_ai_label() -> None:
    ingredient = {"metadata": {1: bytes(cbor.MAX_BYTES_WITH_ANY_KEYS)}}
    actions = [{"action": "c2pa.created", "digitalSourceType": SOURCE_TYPE}]
    store = cbor_box("c2pa.ingredient.v3", ingredient)
    store += cbor_box("c2pa.actions.v2", {"actions": actions})
    assert read_labels(store).source_type == "trainedAlgorithmicMedia"
