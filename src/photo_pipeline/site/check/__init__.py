"""Check whether roles would become ready, with ``photo-pipeline check``."""
