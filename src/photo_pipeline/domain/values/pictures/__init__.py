"""Formats, on-demand sizes, Content Credentials and detection inputs of pictures."""
