"""Check all finished photos of a store: ``photo-pipeline verify``."""
