"""Dead letters: their case files, error fingerprints and replay."""
