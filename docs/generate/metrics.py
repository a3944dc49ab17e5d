"""The Prometheus metrics, from ``runtime/metrics.py``."""

from collections.abc import Iterator

from docs.generate.markdown import code, prose, table
from docs.generate.source import attribute_docs
from prometheus_client.metrics import MetricWrapperBase

from photo_pipeline.pipeline.worker.result import AttemptResult
from photo_pipeline.runtime.metrics import Metrics


def blocks() -> Iterator[str]:
    """Yield the page."""
    yield "# Metrics"
    yield prose(
        "Every process serves Prometheus metrics at `/metrics` on PHOTO_HEALTH_PORT, and the API "
        "also serves them on its own port. The usual `process_*` and `python_*` metrics are "
        "included. For alerts and dashboards, see docs/operations/monitoring.md."
    )
    metrics = [each for each in vars(Metrics()).values() if isinstance(each, MetricWrapperBase)]
    yield table(("Metric", "Type", "Labels", "Description"), map(_row, metrics))
    yield "## Results of attempts and events"
    yield prose(
        "The label `result` of `photo_stage_attempts_total` and `photo_subscriber_events_total` "
        "has these values."
    )
    meanings = attribute_docs(AttemptResult)
    yield table(
        ("Result", "Meaning"), [(code(each), meanings[each.name]) for each in AttemptResult]
    )


def _row(metric: MetricWrapperBase) -> tuple[str, ...]:
    (family,) = metric.describe()
    name = family.name + ("_total" if family.type == "counter" else "")
    labels = metric._labelnames  # noqa: SLF001  # the library has no public way to read them
    return code(name), family.type, code(*labels), family.documentation
