"""Complete the client's metadata from the root's pyproject.toml, so that nothing is repeated."""

import tomllib
from pathlib import Path
from typing import Any, Final

from hatchling.metadata.plugin.interface import MetadataHookInterface

SHARED_FIELDS: Final = ("entry-points", "license", "scripts")
EXTRAS_OF_FIXTURE: Final = ("detect", "embedded")


class RootMetadataHook(MetadataHookInterface):
    """Copies the shared fields, and adds the extra ``testing`` for the pytest fixture."""

    def update(self, metadata: dict[str, Any]) -> None:
        root_file = Path(self.root, "..", "..", "pyproject.toml")
        root = tomllib.loads(root_file.read_text(encoding="utf-8"))["project"]
        for field in SHARED_FIELDS:
            metadata[field] = root[field]
        testing = list(root["dependencies"])
        for extra in EXTRAS_OF_FIXTURE:
            testing += root["optional-dependencies"][extra]
        metadata["optional-dependencies"] = {"testing": testing}
