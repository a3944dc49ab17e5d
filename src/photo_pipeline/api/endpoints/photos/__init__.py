"""Endpoints for photos: list, read, delete and reprocess them."""
