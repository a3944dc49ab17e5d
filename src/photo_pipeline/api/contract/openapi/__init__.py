"""Build the OpenAPI document from the endpoints."""
