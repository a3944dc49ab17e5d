"""Make the renditions of a photo: its sizes, formats and crops."""

from collections.abc import Mapping
from copy import replace
from typing import Any, Final

from photo_pipeline.detectors import models
from photo_pipeline.detectors.inference.problems import ModelProblem
from photo_pipeline.domain.presets.metadata import with_texts
from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.domain.values.facts.resize import ResizeFacts
from photo_pipeline.domain.values.receipt import Receipt
from photo_pipeline.domain.values.stage import DELIVERY, ORIGINAL, Output, Stage, Subject

CROP_VERSION: Final = "6"
"""The version of the cropping. Bump it instead of the stage's if only crops change."""
METADATA_VERSION: Final = "2"
"""The version of the metadata in METADATA_GROUPS. It affects only presets that keep a group."""
METADATA_GROUPS: Final = frozenset({"caption", "keywords", "camera", "capture_time"})


def resize(inputs: Mapping[str, bytes], parameters: ResizeParameters) -> Output:
    """Make the renditions of the original, and facts about it: see ``transforms/resize.py``."""
    from photo_pipeline.pipeline.transforms import delivery
    from photo_pipeline.pipeline.transforms import resize as work

    if parameters.framing_only:
        return work.find_framing(inputs[ORIGINAL], parameters)
    texts_file = inputs[parameters.texts_from] if parameters.texts_from else None
    output = work.resize(inputs[ORIGINAL], parameters, texts_file)
    if not parameters.delivery:
        return output
    delivered = delivery.deliver(inputs[ORIGINAL], parameters)
    return replace(output, pictures=(*output.pictures, delivered))


def check(
    inputs: Mapping[str, bytes], outputs: Mapping[str, bytes], parameters: ResizeParameters
) -> dict[str, Receipt]:
    from photo_pipeline.pipeline.transforms import delivery
    from photo_pipeline.pipeline.transforms import resize as work

    receipts = work.check(inputs[ORIGINAL], outputs, parameters)
    if parameters.delivery and DELIVERY in outputs:
        receipts[DELIVERY] = delivery.check(inputs[ORIGINAL], outputs[DELIVERY], parameters)
    return receipts


def _reads(parameters: ResizeParameters) -> tuple[str, ...]:
    return (ORIGINAL, parameters.texts_from) if parameters.texts_from else (ORIGINAL,)


def _warm() -> None:
    import photo_pipeline.pipeline.transforms.delivery
    import photo_pipeline.pipeline.transforms.resize  # noqa: F401
    from photo_pipeline.detectors.faces import prefetch

    prefetch()


def _missing_models() -> dict[str, str]:
    """Report the face model only if a download would fix it, because crops also work without it."""
    problem = models.face_model_problem()
    return {"faces": problem.with_remedy} if problem is ModelProblem.NOT_DOWNLOADED else {}


def _facts_are_current(facts: Mapping[str, Any]) -> bool:
    from photo_pipeline.imaging.metadata.manifests import could_read_more

    return not could_read_more(ResizeFacts(facts).credentials)


def _for_photo(parameters: ResizeParameters, subject: Subject) -> ResizeParameters:
    """Add the photo's texts if renditions keep them, and its subject if a rendition is cropped.

    Otherwise the recipe hash would depend on values that affect no picture.
    """
    metadata = with_texts(parameters.metadata, subject)
    parameters = replace(parameters, metadata=metadata)
    if subject.edit:
        parameters = replace(parameters, edit=subject.edit)
    if not parameters.crops:
        return parameters
    faces = () if models.can_find_faces() else subject.faces  # the faces that an earlier run found
    hints = {"focal_point": subject.focal_point, "faces": faces}
    return parameters.model_copy(update={name: value for name, value in hints.items() if value})


def _ingredients(parameters: ResizeParameters) -> Mapping[str, str]:
    """Return the versions and models that affect this preset's results, for the recipe hash."""
    kept_groups = METADATA_GROUPS.intersection(parameters.metadata.keep)
    metadata = {"metadata": METADATA_VERSION} if kept_groups else {}
    if not parameters.crops or parameters.focal_point is not None:
        return metadata
    model_hashes = models.chosen(("faces",) if parameters.shows_faces else ())
    face_model = {name: f"{models.FACES_VERSION} {sha256}" for name, sha256 in model_hashes.items()}
    return {"crops": CROP_VERSION, **face_model, **metadata}


STAGE: Final = Stage(
    version=18,
    parameters=ResizeParameters,
    transform=resize,
    reads=_reads,
    writes=lambda parameters: parameters.all_names,
    for_photo=_for_photo,
    ingredients=_ingredients,
    complete=_facts_are_current,
    check=check,
    warm=_warm,
    missing=_missing_models,
)
