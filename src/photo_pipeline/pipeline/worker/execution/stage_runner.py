"""Run consecutive stages on one photo: load their inputs and transform them."""

import hashlib
import zlib
from collections.abc import AsyncGenerator, Mapping, Sequence
from contextlib import ExitStack, aclosing
from copy import replace
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from photo_pipeline.domain.photo import DETECT, RESIZE, Photo, Rendition, utc_now
from photo_pipeline.domain.presets.stored import checks_text, makes_delivery, review_stages
from photo_pipeline.domain.rules import verdicts
from photo_pipeline.domain.rules.detection_inputs import needs_original
from photo_pipeline.domain.values.pictures.content_credentials import Credentials
from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.domain.values.stage import (
    DELIVERY,
    ORIGINAL,
    WIDENED_PALETTE,
    Output,
    Picture,
    Stage,
)
from photo_pipeline.domain.values.texts.fields import EMBEDDED
from photo_pipeline.errors import CheckNotRepeatedError, UnexpectedError
from photo_pipeline.imaging.content_credentials.manifest import Certificate
from photo_pipeline.pipeline.worker.execution.phrase_vectors import PhraseVectors
from photo_pipeline.pipeline.worker.execution.recipe import edit_of_input, recipe_hash, source
from photo_pipeline.pipeline.worker.execution.signing import SignedPicture, sign_picture, usable
from photo_pipeline.pipeline.worker.sandbox.executor import Input, Sandbox, Step
from photo_pipeline.runtime.lifecycle import finish_all
from photo_pipeline.storage.blobs import Blobs, rendition_key
from photo_pipeline.storage.edit_files import edit_files
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from photo_pipeline.storage.operations.attribution import subject_for
from photo_pipeline.storage.originals import open_original, require_original_size

_Ingredients = Mapping[str, str] | None
"""What a stage's results depend on besides inputs and parameters, such as the hash of a model.
With None, the stage is asked for its current ingredients when the recipe hash is computed."""


@dataclass(frozen=True, slots=True)
class Results:
    """The photo with the results of one more stage.

    ``pictures`` has the new files to store, by key. ``replaced`` has the keys of the files that
    they replace. ``earlier`` is the photo from before the stage ran; None if it did not.
    """

    photo: Photo
    pictures: Mapping[str, bytes] = field(default_factory=dict)
    replaced: frozenset[str] = frozenset()
    reused: bool = False
    vector: bytes | None = None
    earlier: Photo | None = None


class _PlannedStep(NamedTuple):
    step: Step  # its parameters go into the recipe hash, under which results are stored
    for_sandbox: Step  # also has the vectors of the preset's phrases
    inputs: Sequence[str]  # the pictures to load, which no earlier step of the request makes
    writes: Sequence[str]
    ingredients: _Ingredients


@dataclass(frozen=True, slots=True, kw_only=True)
class StageRunner:
    """Run any stage of this process on any photo; *signer* signs the renditions."""

    stages: Mapping[str, Stage[Any]]
    blobs: Blobs
    executor: Sandbox
    signer: Certificate | None = None
    phrase_vectors: PhraseVectors | None = None
    owners: MongoOwners | None = None

    async def run(
        self, photo: Photo, names: Sequence[str], *, may_retry: bool = False
    ) -> AsyncGenerator[Results]:
        """Yield the results of each of the stages *names*, without storing them.

        Results of an earlier run are reused if inputs, recipe and files are still the same. Raises
        what ``Sandbox.run_all`` raises, CheckNotRepeatedError, MissingBlobError for a missing or
        damaged input, and, if the attempt *may_retry*, SearchSlowError.

        A stage reads the encoded renditions of earlier stages, not their raw pixels. Pixels would
        give slightly better pictures, but the bytes would then depend on which stages share a
        process.
        """
        unstored: dict[str, bytes] = {}
        for group in self._groups(photo, names):
            run = self._run_together(photo, group, unstored, may_retry=may_retry)
            async with aclosing(run):
                async for results in run:
                    photo = results.photo
                    unstored |= results.pictures
                    yield results

    def _groups(self, photo: Photo, names: Sequence[str]) -> list[dict[str, Any]]:
        """Split the stages *names* into sandbox requests; each maps stage names to parameters.

        A stage that needs the creator or the date starts a new request, because an earlier stage
        reads these from the file. Detection starts a new request if an earlier stage may draw the
        owner's logo or a user's text that it checks, because it must know what was drawn. It also
        starts a new request if it needs the flags of earlier stages.
        """
        groups: list[dict[str, Any]] = []
        checks_watermark = photo.owner is not None or checks_text(photo.preset.stages)
        may_draw = False
        for name in names:
            stage = self.stages[name]
            preset = stage.typed(photo.preset.stages.get(name, {}))  # as it was at the upload
            needs_attribution = stage.needs_attribution(preset)
            needs_drawn_watermark = name == DETECT and may_draw and checks_watermark
            needs_flags = name == DETECT and bool(review_stages(photo.preset.stages))
            if not groups or needs_attribution or needs_drawn_watermark or needs_flags:
                groups.append({})
            may_draw |= needs_attribution  # a stage needs attribution to draw a watermark
            groups[-1][name] = preset
        return groups

    async def _run_together(
        self,
        photo: Photo,
        presets: Mapping[str, Any],
        unstored: Mapping[str, bytes],
        *,
        may_retry: bool,
    ) -> AsyncGenerator[Results]:
        """Run the stages of *presets* in one request; *unstored* are earlier pictures, by key."""
        photo, plan = await self._plan(photo, presets, may_retry=may_retry)
        sources = {name: source(photo, name) for each in plan.values() for name in each.inputs}
        if photo.run > 1 and ORIGINAL not in sources:  # a first run has just read it
            await require_original_size(photo, self.blobs)
        with ExitStack() as files:

            async def load(key: str) -> Input:
                if key == photo.original:
                    return files.enter_context(await open_original(photo, self.blobs))
                return unstored.get(key) or files.enter_context(await self.blobs.open(key))

            loaded = await finish_all(load(file.key) for file in sources.values())
            inputs = dict(zip(sources, loaded, strict=True))
            steps = [each.for_sandbox for each in plan.values()]
            async with aclosing(self.executor.run_all(inputs, steps)) as outputs:
                for name in presets:
                    if planned_step := plan.get(name):
                        output = checked(await anext(outputs), planned_step.writes)
                        if name == DETECT:
                            _require_all_checks(photo, output)
                        results = self._results(photo, planned_step, output)
                        photo = results.photo
                        yield results
                    else:
                        yield Results(photo, reused=True)

    async def _plan(
        self, photo: Photo, presets: Mapping[str, Any], *, may_retry: bool
    ) -> tuple[Photo, dict[str, _PlannedStep]]:
        """Return the photo, and a step for each stage whose earlier results cannot be reused."""
        plan: dict[str, _PlannedStep] = {}
        for name, preset in presets.items():
            stage = self.stages[name]
            subject = await subject_for(stage, preset, photo, self.owners)
            parameters = stage.for_photo(preset, subject)
            edit = edit_of_input(photo, name, stage, parameters)
            step = Step(name, parameters.model_dump(mode="json"), edit, photo.decoded_as)
            input_names = stage.reads(parameters)
            planned_outputs = {picture for each in plan.values() for picture in each.writes}
            inputs_unchanged = planned_outputs.isdisjoint(input_names)
            if inputs_unchanged and await self._reusable(photo, step):
                if name == RESIZE and photo.embedded is None:  # stored results may lack the texts
                    photo = await self._with_metadata(photo)
                continue
            vectors: Mapping[str, Any] = {}
            if self.phrase_vectors:
                vectors = await self.phrase_vectors.for_sandbox(parameters, may_retry=may_retry)
            for_sandbox = step._replace(parameters={**step.parameters, **vectors})
            names_to_load = [picture for picture in input_names if picture not in planned_outputs]
            if needs_original(name, photo):
                names_to_load.append(ORIGINAL)
            # Pin the ingredients of ``resize`` now. If the face model arrived during the run, crops
            # made without it would get a recipe hash that includes it, and would never be redone.
            ingredients = stage.ingredients(parameters) if name == RESIZE else None
            plan[name] = _PlannedStep(
                step, for_sandbox, names_to_load, stage.writes(parameters), ingredients
            )
        return photo, plan

    async def _with_metadata(self, photo: Photo) -> Photo:
        """Add the original's texts to the facts of ``resize``, without making renditions."""
        with await open_original(photo, self.blobs) as original:
            embedded = await self.executor.read_metadata(original)
        return with_slot(photo, RESIZE, facts={**photo.facts(RESIZE), EMBEDDED: embedded})

    async def _reusable(self, photo: Photo, step: Step) -> bool:
        state = photo.stages[step.stage]
        stage = self.stages[step.stage]
        if state.recipe is None or not stage.complete(state.facts):
            return False
        if state.recipe != self._recipe(photo, step, usable(self.signer)):
            return False
        for rendition in state.renditions:
            # Stored renditions may have keys without the recipe hash.
            if f"/{state.recipe}/" not in rendition.key:
                return False
            for key, (size, _) in rendition.files.items():
                if await self.blobs.size(key) != size:
                    return False
        for key, data in _edit_files(photo, step.stage).items():
            if await self.blobs.size(key) != len(data):
                return False
        return True

    def _recipe(
        self, photo: Photo, step: Step, signer: Certificate | None, pinned: _Ingredients = None
    ) -> str:
        stage = self.stages[step.stage]
        signer_id = signer.id if signer else None
        return recipe_hash(photo, step.stage, stage, step.parameters, signer_id, pinned)

    def _results(self, photo: Photo, planned: _PlannedStep, output: Output) -> Results:
        step = planned.step
        name = step.stage
        earlier = photo
        old_state = photo.stages[name]
        signer = usable(self.signer)
        recipe = self._recipe(photo, step, signer, planned.ingredients)
        facts = dict(output.recorded)
        if photo.resizing.widens_palette:
            facts[WIDENED_PALETTE] = True
        photo = with_slot(photo, name, recipe=recipe, renditions=(), facts=facts)
        renditions = []
        new_files = _edit_files(photo, name)
        for picture in output.pictures:
            signed = SignedPicture(data=picture.data)
            if signer:
                signed = sign_picture(photo, picture, recipe, signer)
            final_picture = replace(picture, data=signed.data)
            rendition = make_rendition(photo, recipe, name, final_picture, signed.credentials)
            renditions.append(rendition)
            new_files[rendition.key] = signed.data
            if signed.credentials and signed.credentials.key:
                new_files[signed.credentials.key] = signed.sidecar
        old_keys = frozenset(key for each in old_state.renditions for key in each.files)
        return Results(
            with_slot(photo, name, renditions=tuple(renditions)),
            pictures=new_files,
            replaced=old_keys.union(old_state.discarded).difference(new_files),
            vector=output.vector,
            earlier=earlier,
        )


def _require_all_checks(photo: Photo, output: Output) -> None:
    """Raise CheckNotRepeatedError if *output* would hold a passed photo for want of a check.

    A run starts with the verdict ``passed`` only if the same picture has passed the same checks.
    """
    if not photo.has_passed or photo.pending_candidate:
        return
    if reason := verdicts.missing_check(output.facts, utc_now()):
        raise CheckNotRepeatedError(f"{reason}; the photo keeps its earlier results")


def _edit_files(photo: Photo, stage: str) -> dict[str, bytes]:
    """Return the file that records the photo's edit; only the first stage stores it."""
    return edit_files(photo) if stage == photo.pipeline[0] else {}


def with_slot(photo: Photo, stage: str, **changes: Any) -> Photo:
    """Return a copy of *photo* with *changes* to the state of one *stage*."""
    state = photo.stages[stage].model_copy(update=changes)
    return replace(photo, stages={**photo.stages, stage: state})


def checked(output: Output, announced: Sequence[str]) -> Output:
    """Return *output*; raise UnexpectedError unless it has exactly the *announced* renditions.

    Rendition names become paths, and they come from a process that has decoded untrusted files.
    """
    names = sorted(picture.name for picture in output.pictures)
    if names != sorted(announced):
        raise UnexpectedError(f"unexpected renditions {names}, not {sorted(announced)}")
    return output


def make_rendition(
    photo: Photo, recipe: str, stage: str, picture: Picture, credentials: Credentials | None = None
) -> Rendition:
    stored_as = FORMATS[picture.format]
    is_delivery = picture.name == DELIVERY and makes_delivery(photo.preset.stages)
    return Rendition(
        name=picture.name,
        stage=stage,
        width=picture.width,
        height=picture.height,
        format=picture.format,
        content_type=stored_as.content_type,
        bytes=len(picture.data),
        sha256=hashlib.sha256(picture.data).hexdigest(),
        key=rendition_key(photo.id, recipe, picture.name, stored_as.extension),
        moving=picture.moving,
        receipt=picture.receipt,
        edits=picture.edits,
        credentials=credentials,
        in_srcset=picture.in_srcset,
        crc32=zlib.crc32(picture.data) if is_delivery else None,
    )
