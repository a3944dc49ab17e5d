"""Report the problems of the running installation.

Each is only a warning, because the problem of one process does not keep another from starting.
"""

from collections.abc import Collection, Mapping, Sequence
from datetime import timedelta
from typing import Final

from photo_pipeline.domain.photo import DETECT, utc_now
from photo_pipeline.errors import BrokerUnavailableError, StoreUnavailableError
from photo_pipeline.migrations.registry import unfinished_migrations
from photo_pipeline.pipeline.broker.missing_roles import missing_roles
from photo_pipeline.pipeline.broker.queue_counts import QueueCount, count_existing
from photo_pipeline.pipeline.broker.topology import Names
from photo_pipeline.pipeline.extensions import stage_names
from photo_pipeline.runtime.finding import Finding, Severity, warning
from photo_pipeline.runtime.health.checks import FailedCheck
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.runtime.text.plurals import counted
from photo_pipeline.site.check.dead_letters import dead_letter_findings
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.events.purges import MongoPurges, PurgeBacklog
from photo_pipeline.storage.mongo.installation.health_reports import MongoHealthReports
from photo_pipeline.storage.mongo.installation.state import MongoStagePauses

MAX_PURGE_WAIT: Final = timedelta(minutes=5)  # as in the alert PhotoPurgesOwed


async def running_findings(settings: Settings, own: Mapping[str, Finding]) -> dict[str, Finding]:
    """Return failing health checks, missing roles, late purges, migrations and dead letters.

    *own* has the findings of this command's own checks.
    """
    if own["MongoDB"].verdict is Severity.FAILED:
        return {}
    try:
        async with open_database(settings.store.mongo_url) as database:
            failures = await MongoHealthReports(database).failed_checks()
            paused_stages = await MongoStagePauses(database).paused()
            purges = await MongoPurges(database).backlog()
            migrations = await unfinished_migrations(database)
            dead_letters = await dead_letter_findings(database)
    except StoreUnavailableError:
        return {}  # the check of MongoDB reports an outage
    findings = {}
    for failure in failures:
        repeats_backup_warning = failure.check == "backup" and "backup" in own
        if repeats_backup_warning or _repeats_broker_problem(failure, own["RabbitMQ"]):
            continue
        if not _repeats_postgres_problem(failure, failures, own):
            text = f"{failure.reason} (reported by {', '.join(failure.processes)})"
            findings[f"running: {failure.check}"] = warning(text, "")
    if own["RabbitMQ"].verdict is not Severity.FAILED:
        for role in await _find_missing_roles(settings, failures, paused_stages):
            findings[f"running: {role}"] = warning(
                "no process with this role is ready", f"run photo-pipeline --role {role}"
            )
    if purges.oldest and utc_now() - purges.oldest > MAX_PURGE_WAIT:
        findings["running: purges"] = _late_purges(purges)
    if migrations:
        findings["running: migrations"] = warning(
            f"not finished: {', '.join(migrations)}", "keep the roles api and reconcile running"
        )
    return findings | dead_letters


def _late_purges(purges: PurgeBacklog) -> Finding:
    text = f"a cache may still serve {counted(purges.pending, 'photo')}"
    if purges.error:
        return warning(f"{text}: {purges.error}", "correct PHOTO_PURGE_URLS or PHOTO_PURGE_TOKEN")
    return warning(text, "run photo-pipeline --role notify")


def _repeats_broker_problem(failure: FailedCheck, broker: Finding) -> bool:
    """Each consumer reports the error, and a dozen such lines would bury the remedy."""
    return broker.verdict is Severity.FAILED and failure.reason.endswith(broker.text)


def _repeats_postgres_problem(
    failure: FailedCheck, failures: Sequence[FailedCheck], own: Mapping[str, Finding]
) -> bool:
    if failure.check == "search index" and any(other.check == "postgresql" for other in failures):
        return True
    if failure.check in ("search index", "postgresql") and "PostgreSQL" in own:
        finding = own["PostgreSQL"]
        return failure.reason in f"{finding.text}; {finding.remedy}"
    return False


async def _find_missing_roles(
    settings: Settings, failures: Sequence[FailedCheck], paused_stages: Collection[str]
) -> list[str]:
    names = Names(settings.broker.topology_prefix)
    queues = [names.dead_files, names.search, *map(names.stage_queue, stage_names())]
    try:
        counts = await count_existing(settings.broker.amqp_url, queues)
    except BrokerUnavailableError:
        return []  # the check of RabbitMQ reports an outage
    if not any(count.consumers for count in counts.values()):
        return []  # the installation is stopped, which is normal before a start
    stopped = [
        stage
        for stage in stage_names()
        if stage not in paused_stages
        and _lacks_worker(stage, counts.get(names.stage_queue(stage)), failures)
    ]
    return [*stopped, *missing_roles(names, counts, failures, settings.work)]


def _lacks_worker(stage: str, queue: QueueCount | None, failures: Sequence[FailedCheck]) -> bool:
    """Return whether photos wait for *stage*, and no health check explains why they wait."""
    if queue is None or queue.consumers or not queue.ready:
        return False
    explanations = {"start-up", f"{stage} consumer"}
    if stage == DETECT:
        explanations.add("models")
    return not any(failure.check in explanations for failure in failures)
