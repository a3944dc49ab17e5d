"""What jobs need besides their stores, and the store of a world without jobs."""

from support.fakes.missing_queries import WithoutQueries


class NoJobs(WithoutQueries):
    """Has only the query that every worker sends."""

    async def reprocessing(self, _photo_id: str) -> list:
        return []


async def no_gate_problem(_):
    """Report that the workers can run every check."""
