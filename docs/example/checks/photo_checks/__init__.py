"""The stages of docs/guides/own-check.md."""
