"""The implementation of the larger commands."""
