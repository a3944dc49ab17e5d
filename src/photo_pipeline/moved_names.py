"""Keep the modules and names of earlier releases importable after they have moved.

Programs that use an old name keep running, with a DeprecationWarning that gives the new one.
"""

import sys
import tomllib
import warnings
from collections.abc import Callable, Sequence
from functools import wraps
from importlib import import_module
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from pathlib import Path
from types import ModuleType
from typing import Any, Final, ParamSpec, TypeVar

PREFIX: Final = "photo_pipeline."

P = ParamSpec("P")
T = TypeVar("T")


RENAMES: Final = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))
MOVED: Final[dict[str, str]] = RENAMES["moved"]

REMOVED: Final = {
    f"detectors.faces.{name}": "it belonged to MTCNN, which YuNet has replaced; use "
    f"{PREFIX}detectors.faces.FACES, or detect() with an Effort"
    for name in (
        *("BATCH", "CELL", "CONVERTED_SHA256", "FINAL_SIDE", "PROPOSED", "PYRAMID", "REFINED"),
        *("REFINED_SIDE", "SMALLEST_BOX", "STRIDE", "STRIP"),
    )
}
"""Names that have no equivalent, with what to use instead."""


def forward_moved_names(module: str) -> None:
    """Give *module* a ``__getattr__`` that finds the names that have moved.

    It is added at run time, because mypy accepts any misspelt import from a module that defines it.
    """
    old = module.removeprefix(PREFIX)

    def find(name: str) -> Any:
        if remedy := REMOVED.get(f"{old}.{name}"):
            # Not an AttributeError, because ``from … import`` would replace its message.
            raise ImportError(f"{module}.{name} was removed: {remedy}", name=module)
        new = MOVED.get(f"{old}.{name}")
        if new is None and old in MOVED:  # the name has moved with its whole module
            new = f"{MOVED[old]}.{name}"
        if new is None or name.startswith("__"):
            raise AttributeError(f"module {module!r} has no attribute {name!r}")
        new_module, _, new_name = new.rpartition(".")
        value = getattr(import_module(PREFIX + new_module), new_name)
        message = f"{module}.{name} is now {PREFIX}{new}"
        warnings.warn(message, DeprecationWarning, stacklevel=2)
        return value

    vars(sys.modules[module])["__getattr__"] = find


def renamed(method: Callable[P, T]) -> Callable[P, T]:
    """Wrap *method* for use under its old name, with a DeprecationWarning."""

    @wraps(method)
    def call(*args: P.args, **kwargs: P.kwargs) -> T:
        warnings.warn(f"this method is now {method.__name__}", DeprecationWarning, stacklevel=2)
        return method(*args, **kwargs)

    return call


class MovedModules(MetaPathFinder, Loader):
    """Imports a moved module as an empty stub that forwards each name to its new location."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        del path, target
        if not fullname.startswith(PREFIX):  # Python asks for the missing modules of every package
            return None
        name = fullname.removeprefix(PREFIX)
        if name not in MOVED:
            return None
        is_package = any(moved.startswith(f"{name}.") for moved in MOVED)
        return ModuleSpec(fullname, self, is_package=is_package)

    def exec_module(self, module: ModuleType) -> None:
        forward_moved_names(module.__name__)


sys.meta_path.append(MovedModules())  # last, so Python asks it only for missing modules
