"""List, show, replay and discard dead letters over HTTP."""
