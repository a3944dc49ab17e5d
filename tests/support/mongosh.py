"""Run the manual's ``mongosh`` commands, without that program."""

import re

import yaml

from photo_pipeline.storage.mongo.client import Database


async def run_mongosh(database: Database, text: str, *, is_repeat: bool = False) -> None:
    """Run the commands in *text* with the driver; YAML reads their keys without quotes.

    Each command must change a document, unless this run *is_repeat*: then none may.
    """
    for name, method, code in re.findall(r"(?ms)^db\.(\w+)\.(\w+)\((.*?)\);", text):
        arguments = yaml.safe_load(f"[{code}]")
        if method == "deleteMany":
            count = (await database[name].delete_many(*arguments)).deleted_count
        else:
            assert method == "updateMany"
            wanted, change, *options = arguments
            filters = options[0]["arrayFilters"] if options else None
            result = await database[name].update_many(wanted, change, array_filters=filters)
            count = result.modified_count
        assert (count == 0) is is_repeat, code
