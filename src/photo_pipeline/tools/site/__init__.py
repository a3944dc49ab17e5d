"""Read, derive, check and write a site's files for ``./photo-pipeline``, which runs Docker."""
