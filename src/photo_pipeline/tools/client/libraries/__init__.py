"""Read libraries as photo services, photo managers and network drives store them."""
