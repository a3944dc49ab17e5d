"""Renditions are signed again if and only if the certificate changes."""

from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import pytest

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.imaging.content_credentials.certificate import read_certificate
from photo_pipeline.imaging.content_credentials.manifest import Certificate, is_unchanged
from photo_pipeline.pipeline.stages.detect import STAGE as DETECT
from photo_pipeline.pipeline.worker.execution.recipe import recipe_hash, source
from support.certificates import make_certificate
from support.pipeline import FUSED, STAGES, World, make_photo


def _certificate(folder: Path) -> Certificate:
    files = make_certificate(folder)
    return read_certificate(files.chain, files.key)


async def _run(world: World, photo: Photo | None = None) -> Photo:
    if photo is None:
        photo = make_photo()
        await world.accept(photo)
    else:
        await world.reprocess(photo.id)
    await world.run()
    photo = await world.photos.get(photo.id)
    assert photo.status is PhotoStatus.DONE
    files = {key: recorded for r in photo.renditions for key, recorded in r.files.items()}
    assert {*files, photo.original} == set(world.blobs.data)  # no old file is left
    return photo


@FUSED
async def test_only_a_new_certificate_signs_again(fused: bool | str, tmp_path: Path) -> None:
    world = World(fused=fused)
    photo = await _run(world)
    unsigned = [r.sha256 for r in photo.renditions]
    assert all(r.credentials is None for r in photo.renditions)
    for times, signer in enumerate(
        (_certificate(tmp_path / "old"), _certificate(tmp_path / "new")), start=2
    ):
        world.signer = signer
        for _ in range(2):
            photo = await _run(world, photo)
            assert [world.executor.runs[name] for name in STAGES] == [times] * 3
        for rendition in photo.renditions:
            signed = rendition.credentials
            assert signed is not None
            assert signed.key is not None
            assert signed.signer == signer.id
            assert is_unchanged(world.blobs.data[rendition.key], world.blobs.data[signed.key])
    world.signer = None
    photo = await _run(world, photo)
    assert [r.sha256 for r in photo.renditions] == unsigned
    assert all(r.credentials is None for r in photo.renditions)


async def test_an_expired_certificate_signs_nothing(tmp_path: Path) -> None:
    world = World()
    world.signer = replace(_certificate(tmp_path), expires=datetime(2020, 1, 1, tzinfo=UTC))
    photo = await _run(world)
    assert all(r.credentials is None for r in photo.renditions)
    world.signer = None
    await _run(world, photo)
    assert [world.executor.runs[name] for name in STAGES] == [1, 1, 1]


@pytest.mark.parametrize("signer", ["old", "new"])
async def test_detection_is_not_repeated_for_a_certificate(signer: str, tmp_path: Path) -> None:
    world = World()
    photo = await _run(world)
    before = source(photo, "one").sha256
    parameters = {"rendition": "one"}
    recipe = recipe_hash(photo, "detect", DETECT, parameters)
    world.signer = _certificate(tmp_path)
    photo = await _run(world, photo)
    assert source(photo, "one").sha256 == before
    assert recipe_hash(photo, "detect", DETECT, parameters, signer) == recipe
