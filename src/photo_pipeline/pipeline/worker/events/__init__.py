"""Deliver outcome events to subscribers."""
