"""Stream many pictures as one ZIP file."""
