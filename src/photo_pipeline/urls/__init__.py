"""The addresses under which clients reach the service."""
