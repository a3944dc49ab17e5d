"""Views of the stores that contain only what belongs to certain owners."""
