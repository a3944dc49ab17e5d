"""Webhooks: signed HTTP calls to public servers, never into private networks."""
