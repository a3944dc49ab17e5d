"""Uploads: with a key, and directly from browsers to upload URLs."""
