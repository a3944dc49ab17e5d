"""Notice that no process runs the role ``reconcile`` or ``search``.

Their work does not pile up in a queue, so only the number of consumers shows that they are missing.
"""

from collections.abc import Iterable, Mapping

from photo_pipeline.pipeline.broker.queue_counts import QueueCount
from photo_pipeline.pipeline.broker.topology import Names
from photo_pipeline.pipeline.extensions import search_role_name
from photo_pipeline.runtime.health.checks import FailedCheck
from photo_pipeline.runtime.settings import WorkSettings


def missing_roles(
    names: Names,
    counts: Mapping[str, QueueCount],
    failures: Iterable[FailedCheck],
    settings: WorkSettings,
) -> list[str]:
    """Return the necessary roles whose queue has no consumer in *counts*.

    A role is not missing if *failures* show that its process is starting or cannot consume.
    """
    failing = {failure.check for failure in failures}
    if "start-up" in failing:  # the report does not say which roles that process has
        return []
    unattended = {queue for queue, count in counts.items() if not count.consumers}
    roles = []
    if names.dead_files in unattended and "filing consumer" not in failing:
        roles.append("reconcile")
    needs_search = settings.understanding == "search"  # otherwise the role is optional
    search_is_waiting = "search start-up" in failing or "search consumer" in failing
    if needs_search and names.search in unattended and not search_is_waiting:
        roles.append(search_role_name())
    return roles
