"""The stages: each module is one step that photos go through.

A stage has a model of its parameters, a pure function from pictures to pictures and facts, and a
``STAGE`` that describes both to the pipeline (``domain/values/stage.py``). To add one, write a
package of your own (``docs/reference/extending.md``), or a module here and its name in
``domain/values/pipeline.py``.
"""

from types import ModuleType
from typing import Any

from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.stage import Stage
from photo_pipeline.errors import SetupError
from photo_pipeline.pipeline import extensions


def load(name: str) -> Stage[Any]:
    """Import the module of the stage *name*, and return its ``STAGE``.

    Raises SetupError if an extension's module fails to load. For a built-in stage, raises
    ModuleNotFoundError if there is no module, and TypeError if it has no Stage.
    """
    return extensions.load(extensions.STAGES, name, _stage_of)


def load_all() -> dict[str, Stage[Any]]:
    """Return all stages in pipeline order; extensions follow the stage that ``after`` names."""
    stages = {name: load(name) for name in extensions.stage_names()}
    # Each extension is inserted directly behind its ``after`` stage. Inserting from Z to A thus
    # leaves the extensions behind one stage in alphabetical order.
    unplaced = sorted(stages.keys() - set(PIPELINE), reverse=True)
    order = list(PIPELINE)
    while placeable := [name for name in unplaced if stages[name].after in order]:
        for name in placeable:
            order.insert(order.index(stages[name].after) + 1, name)
        unplaced = [name for name in unplaced if name not in placeable]
    if unplaced:
        wrong = ", ".join(f"{name} after {stages[name].after!r}" for name in sorted(unplaced))
        raise SetupError(
            f"cannot order the stages of extensions: {wrong}; stages: {', '.join(order)}"
        )
    return {name: stages[name] for name in order}


def _stage_of(module: ModuleType) -> Stage[Any]:
    stage = getattr(module, "STAGE", None)
    if not isinstance(stage, Stage):
        raise TypeError(f"{module.__name__}.STAGE is not a Stage")
    return stage
