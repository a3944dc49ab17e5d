"""What lists, moderators and uploaders see of a photo."""
