"""Photo processing pipeline: one codebase, one process per role."""

import photo_pipeline.moved_names  # noqa: F401  # from here on, old names are found

__version__ = "0.3.0"
