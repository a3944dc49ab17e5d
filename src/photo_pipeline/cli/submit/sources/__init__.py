"""Find what to upload: files, lists, URLs, sidecars and exports of photo services."""
