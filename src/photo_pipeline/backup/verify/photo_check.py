"""Compare a photo's files with its document, and renditions with the original."""

import hashlib
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from itertools import product
from typing import Any, NamedTuple

from photo_pipeline.backup.verify.report import PhotoFindings, Violation
from photo_pipeline.domain.photo import Photo, Rendition
from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.presets.stored import listed_groups
from photo_pipeline.domain.values.pictures.content_credentials import EXTENSION, Credentials
from photo_pipeline.domain.values.pictures.personal_watermark import WATERMARK
from photo_pipeline.domain.values.receipt import Receipt
from photo_pipeline.domain.values.stage import ORIGINAL, Stage
from photo_pipeline.domain.values.texts.fields import FIELDS
from photo_pipeline.domain.values.texts.groups import with_implied
from photo_pipeline.errors import BlobUnavailableError, MissingBlobError, PhotoPipelineError
from photo_pipeline.imaging.content_credentials.manifest import is_unchanged
from photo_pipeline.imaging.metadata.manifests import find_manifests
from photo_pipeline.pipeline.worker.execution.recipe import edit_of_input, recipe_hash
from photo_pipeline.pipeline.worker.sandbox.executor import Sandbox, Step
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.inventory import incomplete_files, recorded_files
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from photo_pipeline.storage.operations.attribution import subject_for


class _CheckedFile(NamedTuple):
    """A file's content, or None if it is missing, and how it differs from the status document."""

    data: bytes | None
    violations: list[Violation]


@dataclass(frozen=True, slots=True, kw_only=True)
class PhotoCheck:
    """Checks finished photos. The checks of *stages* run in the *sandbox*."""

    blobs: Blobs
    stages: Mapping[str, Stage[Any]]
    sandbox: Sandbox
    owners: MongoOwners | None = None

    async def __call__(self, photo: Photo) -> PhotoFindings:
        """Return all violations of *photo*; raise BlobUnavailableError if the storage is down."""
        files: dict[str, bytes] = {}  # the pictures that exist, by name
        original = await self._read(photo, ORIGINAL, photo.original, photo.bytes, photo.sha256)
        violations = list(original.violations)
        if original.data is not None:
            files[ORIGINAL] = original.data
        older_count = 0  # made by another version of their stage, or with other parameters
        rendition_count = 0
        for name in photo.pipeline:
            renditions = photo.stages[name].renditions
            for rendition in renditions:
                file = await self._read_rendition(photo, rendition)
                violations += file.violations
                if file.data is not None:
                    files[rendition.name] = file.data
            rendition_count += len(renditions)
            if name in self.stages and renditions:
                found, same_version = await self._check_stage(photo, name, files, violations)
                violations += found
                if not same_version:
                    older_count += len(renditions)
        return PhotoFindings(rendition_count, older_count, violations)

    async def _read(
        self, photo: Photo, name: str, key: str, size: int, sha256: str
    ) -> _CheckedFile:
        """Read the file at *key*, and compare it with its recorded *size* and *sha256*."""
        try:
            data = await self.blobs.read(key)
        except MissingBlobError as error:
            return _CheckedFile(None, [Violation(photo.id, name, error.code, error.message)])
        comparisons = (
            ("bytes", len(data), size),
            ("sha256", hashlib.sha256(data).hexdigest(), sha256),
        )
        violations = [
            Violation(photo.id, name, what, f"found {found}, expected {expected}")
            for what, found, expected in comparisons
            if found != expected
        ]
        return _CheckedFile(data, violations)

    async def _read_rendition(self, photo: Photo, rendition: Rendition) -> _CheckedFile:
        """Read *rendition*; if it is signed, also compare it with its manifest."""
        data, violations = await self._read(
            photo, rendition.name, rendition.key, rendition.bytes, rendition.sha256
        )
        if rendition.credentials and data is not None:
            violations += await self._check_manifest(photo, rendition, rendition.credentials, data)
        return _CheckedFile(data, violations)

    async def _check_manifest(
        self, photo: Photo, rendition: Rendition, signed: Credentials, data: bytes
    ) -> list[Violation]:
        """Compare a signed rendition with its manifest, which may have a file of its own."""
        if signed.key is None:
            manifest = find_manifests(data).store
        else:
            name = f"{rendition.name}.{EXTENSION}"
            file = await self._read(photo, name, signed.key, signed.bytes, signed.sha256)
            if file.data is None or file.violations:
                return file.violations
            manifest = file.data
        try:
            if is_unchanged(data, manifest):
                return []
            problem = "the picture has changed since it was signed"
        except ValueError as error:
            problem = f"the manifest is damaged: {error}"
        return [Violation(photo.id, rendition.name, "credentials", problem)]

    async def _check_stage(
        self, photo: Photo, name: str, files: Mapping[str, bytes], earlier: Collection[Violation]
    ) -> tuple[list[Violation], bool]:
        """Check the renditions of the stage *name*; *earlier* has the violations found so far.

        Return the new violations, and whether the current version and parameters of the stage have
        made the renditions.
        """
        stage = self.stages[name]
        renditions = photo.stages[name].renditions
        outputs = {r.name: files[r.name] for r in renditions if r.name in files}
        try:
            parameters, same_version = await self._parameters(photo, name)
            input_names = stage.reads(stage.typed(parameters))
            # A missing or damaged input cannot be compared. An input that only leaks metadata can.
            unusable_names = {each.rendition for each in earlier if each.what != "privacy"}
            ignored_groups = _ignored_groups(
                name, input_names, earlier, parameters, same_version=same_version
            )
            inputs = {each: files[each] for each in input_names if each not in unusable_names}
            if not outputs or not inputs:
                return [], same_version
            edit = edit_of_input(photo, name, stage, stage.typed(parameters))
            step = Step(name, parameters, edit, photo.decoded_as)
            receipts = await self.sandbox.check(step, inputs, outputs)
        except BlobUnavailableError:
            raise
        except (PhotoPipelineError, ValueError) as error:
            code = getattr(error, "code", "invalid_preset")
            return [Violation(photo.id, output, code, str(error)) for output in outputs], True
        violations: list[Violation] = []
        for output in outputs:
            # A missing receipt is a violation only if the stage had all of its inputs.
            if output in receipts or len(inputs) == len(input_names):
                problems = _violations(
                    receipts.get(output), ignored_groups, same_version=same_version
                )
                violations += [Violation(photo.id, output, what, value) for what, value in problems]
        return violations, same_version

    async def _parameters(self, photo: Photo, name: str) -> tuple[Mapping[str, Any], bool]:
        """Return the stage's parameters, and whether they match the hash stored by its last run.

        The faces and the alt text that a stage receives can change after it has run, for example
        because faces are detected later. So also try their earlier values.
        """
        stage = self.stages[name]
        preset = stage.typed(photo.preset.stages.get(name, {}))
        signers = (r.credentials.signer for r in photo.stages[name].renditions if r.credentials)
        signer = next(signers, None)
        parameters: Mapping[str, Any] = {}
        current = await subject_for(stage, preset, photo, self.owners)
        for faces, alt_text in product((current.faces, ()), (current.alt_text, photo.alt_text)):
            subject = replace(current, faces=faces, alt_text=alt_text)
            parameters = stage.for_photo(preset, subject).model_dump(mode="json")
            if recipe_hash(photo, name, stage, parameters, signer) == photo.stages[name].recipe:
                return parameters, True
        return parameters, False


def _ignored_groups(
    stage_name: str,
    input_names: Collection[str],
    violations: Collection[Violation],
    parameters: Mapping[str, Any],
    *,
    same_version: bool,
) -> frozenset[str]:
    """Return the metadata groups that are not reported as leaks in a stage's renditions."""
    groups: frozenset[str] = frozenset()
    leaking_names = {each.rendition for each in violations if each.what == "privacy"}
    if leaking_names & set(input_names):
        # The stage may have copied what its input leaks, and that leak is already reported.
        groups = frozenset(FIELDS.values())
    if not same_version:
        # The preset keeps these groups, but an older version may have read other values.
        groups |= with_implied(listed_groups(parameters) or ())
        if stage_name == WATERMARK and ORIGINAL in input_names:  # its copy keeps the default groups
            groups |= with_implied(MetadataParameters().keep)
    return groups


def _violations(
    receipt: Receipt | None, ignored_groups: Collection[str], *, same_version: bool
) -> Iterator[tuple[str, str]]:
    if receipt is None:
        yield "fidelity", "the stage does not produce this rendition"
        return
    for group, leak in zip(receipt.privacy.found, receipt.leaks, strict=True):
        if group not in ignored_groups:
            yield "privacy", leak
    if same_version:
        yield from (("fidelity", deviation) for deviation in receipt.deviations)


async def check_sizes(blobs: Blobs, photo: Photo) -> PhotoFindings:
    """Return a violation for each file that is missing or has another size, without reading it."""
    files = recorded_files(photo)
    violations = []
    found_sizes = await incomplete_files(photo, blobs)
    for key, size in found_sizes.items():
        picture = files[key].picture
        if size is None:
            violations.append(Violation(photo.id, picture, "missing_blob", f"{key} is missing"))
        else:
            difference = f"found {size}, expected {files[key].bytes}"
            violations.append(Violation(photo.id, picture, "bytes", difference))
    return PhotoFindings(
        renditions=sum(1 for _ in photo.renditions), older=0, violations=violations
    )
