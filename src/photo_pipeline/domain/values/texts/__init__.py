"""The texts of a photo, and its date taken."""
