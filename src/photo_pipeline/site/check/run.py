"""Run the checks that concern some roles, and print what they find."""

import asyncio
import os
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from photo_pipeline.backup.findings import check_backup
from photo_pipeline.detectors.inference.classifier_files import custom_classifier
from photo_pipeline.domain.photo import DETECT
from photo_pipeline.domain.presets.stored import blurs_plates, review_words
from photo_pipeline.errors import SetupError
from photo_pipeline.pipeline.extensions import search_role_name, stage_names
from photo_pipeline.pipeline.subscribers import load
from photo_pipeline.roles.presets_file import any_preset, any_preset_reads_text, preset_warnings
from photo_pipeline.runtime.finding import Check, Finding, Severity, failed, warning
from photo_pipeline.runtime.http.addresses import leads_to_other_machine
from photo_pipeline.runtime.lifecycle import wait_for_stop
from photo_pipeline.runtime.settings import Settings, setting_sources
from photo_pipeline.site.check import own_presets, processing
from photo_pipeline.site.check.access import check_access
from photo_pipeline.site.check.report import CheckReport
from photo_pipeline.site.check.running import running_findings
from photo_pipeline.site.check.search_index import check_search_index
from photo_pipeline.site.check.servers import check_mongodb, check_rabbitmq
from photo_pipeline.site.check.settings_list import list_settings
from photo_pipeline.site.check.storages import (
    check_archive,
    check_redirects,
    check_storage,
    has_old_files,
    report_old_files,
)
from photo_pipeline.site.check.subscribers import (
    check_missing_setting,
    check_purges,
    check_webhooks,
)

RETRY_INTERVAL_S: Final = 1.0  # while servers start
MAIN_COMMAND: Final = Path("/proc/1/cmdline")  # in a container, the container's own command
_ROLE_OPTION: Final = re.compile(r"photo[-_]pipeline\0(?:.*\0)?--role[=\0]([^\0]+)")


def default_roles() -> str:
    """Return the ``--role`` of the container in which this process runs, or else ``all``.

    A role's container has neither the memory nor the secrets that other roles need.
    """
    with suppress(OSError):
        if found := _ROLE_OPTION.search(MAIN_COMMAND.read_text(errors="replace")):
            return found[1]
    return "all"


def checks(roles: Sequence[str], settings: Settings) -> Iterator[tuple[str, Check]]:
    """Yield (subject, check) for each check that *roles* need, in the order of the report."""
    only_api = tuple(roles) == ("api",)
    yield "RabbitMQ", partial(check_rabbitmq, settings.broker, optional=only_api)
    yield "MongoDB", partial(check_mongodb, settings.store)
    yield "storage", partial(check_storage, settings)
    if "api" in roles:
        yield from _api_checks(settings)
    if stages := [role for role in roles if role in stage_names()]:
        yield "stages", partial(processing.check_stages, stages, settings.work)
        if DETECT in stages:
            yield from _model_checks(settings)
        if settings.signing.c2pa_key_file:
            yield "certificate", partial(processing.check_certificate, settings.signing)
    if settings.work.allowed_labels:
        yield "labels", partial(processing.check_labels, settings.work)
    if search_role_name() in roles:
        yield "search", partial(processing.check_search, settings)
        if url := settings.search.search_url:
            yield "PostgreSQL", partial(check_search_index, url, settings.store)
    yield from _subscriber_checks(roles, settings)
    if "notify" in roles and settings.notify.purge_urls:
        yield "purges", partial(check_purges, settings.notify)


def _api_checks(settings: Settings) -> Iterator[tuple[str, Check]]:
    if has_old_files():
        yield "old files", report_old_files
    if settings.http.picture_delivery == "redirect":
        yield "pictures", partial(check_redirects, settings.store)
    yield "presets", partial(processing.check_presets, settings)
    for preset in own_presets.read_own_presets(settings):
        yield f"preset {preset.name}", partial(own_presets.describe, preset)
    for preset_warning in preset_warnings(settings):
        yield f"presets: {preset_warning.key}", partial(processing.as_finding, preset_warning)
    if any_preset(settings, review_words):
        yield "review_words", partial(processing.check_review_words, settings)
    if settings.http.refused_formats:
        yield "formats", partial(processing.check_formats, settings.http)
    yield "access", partial(check_access, settings)
    if leads_to_other_machine(settings.http.public_url.text):
        yield "backup", partial(check_backup, settings)


def _model_checks(settings: Settings) -> Iterator[tuple[str, Check]]:
    if not custom_classifier():  # the check of the stages loads a custom one
        yield "NSFW model", processing.check_nsfw_model
    if settings.work.ocr_model or any_preset_reads_text(settings):
        yield "OCR model", processing.check_ocr_model
    if settings.work.plate_model or any_preset(settings, blurs_plates):
        yield "plate model", processing.check_plate_model


def _subscriber_checks(roles: Sequence[str], settings: Settings) -> Iterator[tuple[str, Check]]:
    for name, subject, check in (
        ("notify", "webhooks", partial(check_webhooks, settings.notify)),
        ("archive", "archive", partial(check_archive, settings)),
    ):
        if name not in roles:
            continue
        if setting := load(name).missing_setting(settings):
            yield subject, partial(check_missing_setting, name, setting, settings.store)
        else:
            yield subject, check


async def run_checks(
    roles: Sequence[str], settings: Settings, *, wait_s: float, as_json: bool, brief: bool
) -> int:
    """Print the settings and one finding for each check; return the exit status.

    Failed checks are retried for up to *wait_s* seconds. A ``lasting`` failure ends all retries.
    """
    report = CheckReport(as_json=as_json, brief=brief)
    report.settings(list_settings(settings, setting_sources(os.environ)))
    stop_retrying = asyncio.Event()
    if wait_s:
        asyncio.get_running_loop().call_later(wait_s, stop_retrying.set)
    else:
        stop_retrying.set()
    tasks = {
        subject: asyncio.create_task(_retry(check, stop_retrying, partial(report.waiting, subject)))
        for subject, check in checks(roles, settings)
    }
    findings = {}
    for subject, task in tasks.items():
        finding = await task
        if subject == "search" and "PostgreSQL" in tasks and settings.work.understanding != "off":
            finding = _limited_by_index(finding, await tasks["PostgreSQL"])
        findings[subject] = finding
        report.finding(subject, finding)
    for subject, finding in (await running_findings(settings, findings)).items():
        report.finding(subject, finding)
    return report.finish(roles)


def _limited_by_index(search: Finding, index: Finding) -> Finding:
    """Keep the report from saying that search works while its index has a problem."""
    if search.verdict is Severity.OK and index.verdict is not Severity.OK:
        return warning("the index is not ready; see PostgreSQL below", "")
    return search


async def _retry(check: Check, stop: asyncio.Event, on_wait: Callable[[Finding], None]) -> Finding:
    """Repeat *check* until it succeeds or *stop* is set; report each new reason to wait."""
    reported = None
    while True:
        finding = await _run_once(check)
        if finding.verdict is not Severity.FAILED:
            return finding
        if finding.lasting:
            stop.set()
        elif finding != reported and not stop.is_set():
            on_wait(finding)
            reported = finding
        if await wait_for_stop(stop, RETRY_INTERVAL_S):
            return finding


async def _run_once(check: Check) -> Finding:
    """Return the finding of *check*; an exception becomes a failed finding."""
    try:
        return await check()
    except SetupError as error:  # its message includes the remedy
        return failed("; ".join(error.message.splitlines()), "", lasting=True)
    except Exception as error:  # noqa: BLE001  # the other checks continue
        return failed(f"{type(error).__name__}: {error}", "report this as a bug")
