"""Photo processing pipeline: one codebase, one process per role."""

__version__ = "0.11.0"
