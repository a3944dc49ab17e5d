"""The search index in PostgreSQL with pgvector; needs the extra ``pgvector``."""
