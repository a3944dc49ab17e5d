"""Conditions for the ``exclude_if`` of a model's field, which omits the field from dumps."""


def is_none(value: object) -> bool:
    return value is None


def is_empty(value: object) -> bool:
    """Return whether *value* is None, false, zero, or an empty text or collection."""
    return not value
