"""Read the documentation of attributes, which Python does not keep at run time."""

import ast
import inspect
import re
from functools import cache
from itertools import zip_longest

from pydantic import BaseModel


@cache
def attribute_docs(cls: type) -> dict[str, str]:
    """Return the docstring below each attribute of *cls*, or the ``#:`` comment after it."""
    source = inspect.getsource(cls)
    body = ast.parse(source).body[0].body
    docs = {}
    for node, following in zip_longest(body, body[1:]):
        match node:
            case ast.AnnAssign(target=ast.Name(name)) | ast.Assign(targets=[ast.Name(name)]):
                if isinstance(following, ast.Expr):
                    docs[name] = " ".join(following.value.value.split())
                elif comment := re.search("#: (.*)", source.splitlines()[node.end_lineno - 1]):
                    docs[name] = comment[1]
    return docs


def field_doc(model: type[BaseModel], name: str) -> tuple[str, str]:
    """Return the description of a field, and its default if it ends with "Default: …"."""
    owner = next(cls for cls in model.__mro__ if name in inspect.get_annotations(cls))
    text = model.model_fields[name].description or attribute_docs(owner).get(name)
    if not text:
        raise LookupError(f"{owner.__name__}.{name} needs a docstring")
    description, _, default = text.partition(" Default: ")
    return description, default.removesuffix(".")


def title_and_text(cls: type) -> tuple[str, str]:
    """Split the docstring of *cls* into its first line, without the full stop, and the rest."""
    title, _, text = inspect.getdoc(cls).partition("\n\n")
    return title.removesuffix("."), text
