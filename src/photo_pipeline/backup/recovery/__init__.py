"""Repair an installation that comes from a backup: ``photo-pipeline recover``."""
