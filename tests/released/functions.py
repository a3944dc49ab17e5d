"""Names of the installed package that stages, subscribers and scripts may import, as lines.

A line has the path below ``photo_pipeline`` and, for what can be called, its parameters; ``=None``
marks the optional ones, whatever their default is.
"""

import ast
import dis
import inspect
import re
from collections.abc import Iterator
from enum import Enum
from importlib import import_module
from inspect import Parameter
from types import FunctionType, ModuleType
from typing import Any, ParamSpec, TypeVar

PACKAGE = "photo_pipeline"


def path_of(line: str) -> str:
    """Return *line* without its parameters."""
    return line.partition("(")[0]


def find(path: str) -> tuple[Any, bool]:
    """Return what *path* names, and whether it is called as a method, with ``self``.

    A field that only instances have is None.
    """
    owner: Any = None
    found: Any = import_module(PACKAGE)
    name = ""
    for name in path.split("."):
        owner = found
        try:
            found = getattr(owner, name)
        except AttributeError:
            if not inspect.isclass(owner):
                found = import_module(f"{owner.__name__}.{name}")
            elif name in _members(owner):
                return None, False
            else:
                raise
    is_method = inspect.isclass(owner) and inspect.isfunction(inspect.getattr_static(owner, name))
    return found, is_method


def function_lines(page: str) -> Iterator[str]:
    """Yield all names of the modules that *page* promises."""
    section = page.partition("## Which names you may rely on")[2]
    for module in re.findall(rf"`{PACKAGE}\.(\w+)`", section):
        for name in _public_names(import_module(f"{PACKAGE}.{module}")):
            yield from _describe_all(f"{module}.{name}")


def _public_names(module: ModuleType) -> Iterator[str]:
    """Yield functions, classes and constants that *module* defines, or re-exports."""
    names = list(getattr(module, "__all__", ()))
    for node in ast.parse(inspect.getsource(module)).body:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            names.append(node.name)
        elif isinstance(node, ast.Assign | ast.AnnAssign):
            found = (each for each in ast.walk(node) if isinstance(each, ast.Name))
            names += [each.id for each in found if isinstance(each.ctx, ast.Store)]
    for name in names:
        is_incidental = name == "log" or isinstance(
            getattr(module, name, None), TypeVar | ParamSpec
        )
        if not name.startswith("_") and hasattr(module, name) and not is_incidental:
            yield name


def _is_ours(thing: Any) -> bool:
    return str(thing.__module__).startswith(f"{PACKAGE}.")


def _members(class_: type) -> dict[str, Any]:
    """Return the public members that our own code gives *class_*; instance fields are None."""
    members: dict[str, Any] = {}
    for each in filter(_is_ours, reversed(class_.__mro__)):
        members |= dict.fromkeys(inspect.get_annotations(each))
        if inspect.isfunction(init := vars(each).get("__init__")):
            steps = dis.get_instructions(init)
            members |= {step.argval: None for step in steps if step.opname == "STORE_ATTR"}
        members |= {**vars(each), **getattr(each, "__members__", {})}
    return {n: member for n, member in members.items() if not n.startswith(("_", "model_"))}


def _describe_all(path: str) -> Iterator[str]:
    """Yield a line for what *path* names, and one for each member of a class."""
    yield _describe(path)
    found, _ = find(path)
    if not inspect.isclass(found):
        return
    inherited = {name for base in found.__bases__ for name in _members(base)}
    for name, member in _members(found).items():
        is_method = isinstance(member, FunctionType | staticmethod | classmethod)
        if name not in inherited:
            yield _describe(f"{path}.{name}") if is_method else f"{path}.{name}"


def _describe(path: str) -> str:
    found, is_method = find(path)
    if inspect.isclass(found):
        plain = found.__init__ in {object.__init__, Exception.__init__}
        if plain or issubclass(found, Enum) or getattr(found, "_is_protocol", False):
            return path
    elif not inspect.isfunction(inspect.unwrap(found)) and not inspect.ismethod(found):
        return path
    parameters = [
        Parameter(each.name, each.kind, default=each.empty if each.default is each.empty else None)
        for each in inspect.signature(found).parameters.values()
        if each.kind not in {Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD}
    ]
    return path + str(inspect.Signature(parameters[is_method:]))
