"""The configuration of a service under test."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path


@dataclass(frozen=True, slots=True, kw_only=True)
class Options:
    """What the fixture ``photo_pipeline_options`` returns.

    ``settings`` are environment variables, and override those of the fixture. ``presets`` is the
    Path of a presets file, or its TOML text. ``keys`` has the scopes of further API keys by name,
    such as ``{"site": "upload,read"}``. ``webhook_urls`` get every event, and may be local.
    """

    settings: Mapping[str, object] = field(default_factory=dict)
    presets: Path | str = ""
    keys: Mapping[str, str] = field(default_factory=dict)
    webhook_urls: Sequence[str] = ()
