"""Code that all HTTP endpoints share."""
