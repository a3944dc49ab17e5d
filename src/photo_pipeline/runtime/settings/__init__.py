"""Settings, read once from the environment into frozen sections."""

from photo_pipeline.runtime.settings.environment import (
    FILE_SUFFIX,
    PREFIX,
    Environment,
    read_settings,
    setting_sources,
    with_settings_file,
)
from photo_pipeline.runtime.settings.field_types import each_host
from photo_pipeline.runtime.settings.sections import (
    CONSUMER_MARGIN_S,
    MIB,
    SECTIONS,
    STAGE_OVERHEAD_S,
    AccessSettings,
    ArchiveSettings,
    BrokerSettings,
    HttpSettings,
    NotifySettings,
    ProcessSettings,
    Settings,
    SigningSettings,
    StoreSettings,
    WorkSettings,
)

__all__ = [
    "CONSUMER_MARGIN_S",
    "FILE_SUFFIX",
    "MIB",
    "PREFIX",
    "SECTIONS",
    "STAGE_OVERHEAD_S",
    "AccessSettings",
    "ArchiveSettings",
    "BrokerSettings",
    "Environment",
    "HttpSettings",
    "NotifySettings",
    "ProcessSettings",
    "Settings",
    "SigningSettings",
    "StoreSettings",
    "WorkSettings",
    "each_host",
    "read_settings",
    "setting_sources",
    "with_settings_file",
]
