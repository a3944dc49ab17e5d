"""Readiness checks, and the server for liveness, readiness and metrics."""
