"""The manual's examples do nothing for a visitor who is not signed in."""

import ast
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from support.manual import blocks, page, section


def add_photo_of(name: str, heading: str, **names: object) -> Any:
    """Return the function ``add_photo`` of a section's first program, with these global *names*."""
    program, *_ = blocks("python", section(page(name), heading))
    functions = [each for each in ast.parse(program).body if isinstance(each, ast.FunctionDef)]
    exec(compile(ast.Module(functions, []), name, "exec"), names)  # noqa: S102
    return names["add_photo"]


def test_visitor_uploads_no_photo() -> None:
    client = Mock()
    heading = "Flask, Django and other synchronous code"
    add_photo = add_photo_of("reference/python-client", heading, client=client)
    with pytest.raises(PermissionError):
        add_photo(b"photo", None)
    client.upload.assert_not_called()


def test_visitor_does_not_own_a_photo_without_an_owner() -> None:
    photos = Mock()
    photos.wait.return_value = SimpleNamespace(id="1", owner=None, preset="listing")
    add_photo = add_photo_of("guides/build-an-app", "Show a listing's photos", photos=photos)
    with pytest.raises(PermissionError):
        add_photo([], "1", None)
