"""Manage the blocklist: ``photo-pipeline known``."""
