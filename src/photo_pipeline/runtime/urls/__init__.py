"""The URLs at which clients reach the service."""
