"""Fixtures of tests with a fake broker."""

from support.fakes.fixtures import app, client, photo, world  # noqa: F401
