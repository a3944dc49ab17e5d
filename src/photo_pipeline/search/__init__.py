"""The role ``search``: an index of all vectors in memory, and the text model."""
