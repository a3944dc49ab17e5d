"""Decode an uploaded file into an upright picture in sRGB or Display P3."""
