"""The rules that read a photo, and decide how it changes."""
