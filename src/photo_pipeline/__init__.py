"""Photo processing pipeline: one codebase, one process per role."""

__version__ = "1.1.0"
