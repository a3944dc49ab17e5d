"""Keep pictures out: ``photo-pipeline known``."""
