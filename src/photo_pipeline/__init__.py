"""Photo processing pipeline: one codebase, one process per role."""

import photo_pipeline.moved_names  # noqa: F401  # makes old module names importable

__version__ = "0.11.0"
