"""Batches and file names of uploads."""
