"""Test that no accepted photo is lost: ``photo-pipeline soak``."""
