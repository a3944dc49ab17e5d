"""The ``search`` role: an index of all vectors, in memory or in PostgreSQL, and the text model."""
