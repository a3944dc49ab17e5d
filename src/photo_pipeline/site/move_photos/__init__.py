"""Move the photos of a site from their volume to a bucket."""
