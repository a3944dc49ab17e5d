"""Dead letters: their records, error fingerprints and replay."""
