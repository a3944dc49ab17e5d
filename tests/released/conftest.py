"""Fixtures of tests with fake stores and a fake broker."""

from support.fakes.fixtures import app, client, photo, world  # noqa: F401
