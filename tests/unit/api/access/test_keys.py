"""API keys are generated, written to a key file, parsed and looked up."""

import pytest

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import (
    Keyring,
    digest_of,
    key_line,
    make_key,
    parse_key_setting,
    parse_keys,
)
from photo_pipeline.api.access.caller import Scope

ONE, OTHER = make_key(), make_key()


def test_a_made_key_is_found_by_its_line() -> None:
    line = key_line("website", [Scope.READ, Scope.UPLOAD], ONE)
    assert line == f"website upload,read {digest_of(ONE).hex()}"
    assert ONE not in line
    keyring = Keyring(parse_keys(f"{line}\n{key_line('staff', Scope, OTHER)}\n"))
    found = keyring.find(digest_of(ONE))
    assert found is not None
    assert (found.name, found.scopes) == ("website", {Scope.UPLOAD, Scope.READ})
    assert keyring.find(digest_of(OTHER)).scopes == set(Scope)
    assert keyring.find(digest_of(make_key())) is None


@pytest.mark.parametrize(
    "text",
    [
        "{one}\n{other}",
        "{one};{other}",  # in one line, as in an .env file
        "# the website\n\n  {one}   # since May\r\n{other}\n",
        "{ONE}\n{other}",
        "# agency removed on 30 Dec; contract ended\n{one}\n{other}",
        "{one} # since May; ask Ada; or Grace\n{other}",
        "{one} # since May; {other}",
        "{one} # since May; ask Ada; {other}",
    ],
)
def test_key_list_accepts_common_spellings(text: str) -> None:
    one, other = key_line("a", [Scope.UPLOAD, Scope.READ], ONE), key_line("b", Scope, OTHER)
    upper = one.replace("upload,read", "Upload, READ").replace(digest_of(ONE).hex(), "{}")
    upper = upper.format(digest_of(ONE).hex().upper())
    keys = parse_keys(text.format(one=one, other=other, ONE=upper))
    assert keys == parse_keys(f"{one}\n{other}")


@pytest.mark.parametrize("parse", [parse_keys, parse_key_setting])
@pytest.mark.parametrize("mark", ["#", "  # "])
def test_line_that_begins_with_a_comment_has_no_key(parse, mark: str) -> None:
    a, b, c = (key_line(name, Scope, make_key()) for name in "abc")
    assert [key.name for key in parse(f"{mark}{a}; {b}\n{c}")] == ["c"]


def test_setting_of_one_line_may_begin_with_a_comment() -> None:
    line = key_line("website", Scope, ONE)
    assert parse_key_setting(f"# the website; {line}") == parse_keys(line)


def test_a_name_may_have_several_keys_while_one_replaces_the_other() -> None:
    lines = [key_line("website", [Scope.READ], key) for key in (ONE, OTHER)]
    assert [key.name for key in parse_keys("\n".join(lines))] == ["website", "website"]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "has no key"),
        ("# nothing yet\n", "has no key"),
        ("\nwebsite upload {key}", "line 2: must be NAME SCOPE"),  # the key instead of its hash
        ("website {digest}", "line 1: must be NAME SCOPE"),
        ("website upload {digest}00", "line 1: must be NAME SCOPE"),
        ("website uplaod {digest}", "line 1: the scope must be .*did you mean upload"),
        ("web/site upload {digest}", "line 1: the name must"),
        ("# a; b\na read {digest}; # c\nnonsense", "line 3: must be NAME SCOPE"),
        ("a read {digest}; nonsense # b", "line 1: must be NAME SCOPE"),
        ("a read {digest}\nb upload {digest}", "line 2: this key has"),
    ],
)
def test_errors_name_the_line_and_quote_nothing(text: str, message: str) -> None:
    digest = digest_of(ONE).hex()
    with pytest.raises(ValueError, match=message) as caught:
        parse_keys(text.format(key=ONE, digest=digest))
    assert ONE not in str(caught.value)
    assert digest not in str(caught.value)


LIMITED = KeyLimits("community", 1000)


def test_a_line_may_limit_its_key() -> None:
    line = key_line("guests", [Scope.UPLOAD], ONE, LIMITED)
    assert line == f"guests upload preset=community max_per_day=1000 {digest_of(ONE).hex()}"
    (key,) = parse_keys(line)
    assert (key.scopes, key.limits, key.caller.limits) == ({Scope.UPLOAD}, LIMITED, LIMITED)
    typed = f"guests max-per-day = 1000 Preset=community upload {digest_of(ONE).hex()}"
    assert parse_keys(typed) == (key,)


@pytest.mark.parametrize(
    ("limits", "message"),
    [
        (
            "max_per_dya=5",
            "the limit must be one of: .*did you mean max_per_day",
        ),
        ("max_per_day=0", "max_per_day must be a whole number from 1 on"),
        ("max_per_day=many", "max_per_day must be a whole number"),
        ("preset==", "must be NAME SCOPE"),
        ("preset=/", "preset must be the name of a preset"),
        ("preset=a preset=b", "preset must have one value"),
    ],
)
def test_an_invalid_limit_is_named(limits: str, message: str) -> None:
    with pytest.raises(ValueError, match=message):
        parse_keys(f"guests upload {limits} {digest_of(ONE).hex()}")


def test_a_preset_that_would_break_the_line_is_refused() -> None:
    with pytest.raises(ValueError, match="preset"):
        key_line("guests", [Scope.UPLOAD], ONE, KeyLimits("two words"))
