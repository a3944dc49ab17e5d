"""Search terms, index keys and label names."""
