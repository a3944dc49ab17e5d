"""The search index in PostgreSQL with pgvector; needs the ``pgvector`` extra."""
