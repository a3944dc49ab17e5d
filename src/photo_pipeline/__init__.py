"""Photo processing pipeline: one codebase, one process per role."""

__version__ = "1.0.0"
