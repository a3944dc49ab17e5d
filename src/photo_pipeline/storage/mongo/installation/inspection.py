"""Check that roles could work with MongoDB, without changing anything."""

from dataclasses import dataclass

from pymongo.errors import ExecutionTimeout, OperationFailure, WriteConcernError

from photo_pipeline.storage.mongo.client import Database, mongo_errors


@dataclass(frozen=True, slots=True)
class DatabaseState:
    """The version of MongoDB, and the name of its replica set or None.

    ``pipeline_refusal`` is the server's reason if it refuses updates that are pipelines.
    """

    version: str
    replica_set: str | None
    pipeline_refusal: str | None


async def inspect_database(database: Database) -> DatabaseState:
    """Read and write as a role does; raise StoreUnavailableError if that is not possible."""
    with mongo_errors():
        # This id matches nothing, but the update still needs a primary and write permission.
        await database["photos"].update_one({"_id": ""}, {"$set": {"status": ""}})
        await database["photos"].find_one({"_id": ""})
        refusal = await _try_pipeline_update(database)
        hello = await database.command("hello")
        build = await database.command("buildInfo")
    return DatabaseState(str(build["version"]), hello.get("setName"), refusal)


async def _try_pipeline_update(database: Database) -> str | None:
    """Update as leases do, which some imitations of MongoDB cannot; return why not, or None."""
    try:
        await database["photos"].update_one({"_id": ""}, [{"$set": {"updated_at": "$$NOW"}}])
    except ExecutionTimeout, WriteConcernError:  # the server has understood the update
        raise
    except OperationFailure as error:
        reason, _, _ = str(error).partition(", full error:")
        return reason
    return None
