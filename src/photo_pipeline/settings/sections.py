"""The settings by section; each part of the program gets only its own."""

import sys
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, Self, get_type_hints

from pydantic import BaseModel, ConfigDict, Field, SecretStr, model_validator

from photo_pipeline.settings.field_types import (
    AmqpUrl,
    Bytes,
    Delays,
    Delivery,
    FilePath,
    FolderUrl,
    Hosts,
    LogFormat,
    LogLevel,
    MongoUrl,
    Names,
    Networks,
    Origins,
    Pixels,
    PublicUrlSetting,
    Seconds,
    Secrets,
    Sentences,
    TopologyPrefix,
    Understanding,
    WebhookUrls,
    WebPage,
    WebUrl,
)
from photo_pipeline.urls.public_url import UNKNOWN
from photo_pipeline.urls.signed_urls import Signer

MIB: Final = 1024 * 1024

CONSUMER_MARGIN_S: Final = 60.0
"""How much earlier than RabbitMQ's ``consumer_timeout`` a delivery is settled, because RabbitMQ
would close the consumer's connection then. Covers the last pause between two tries and the
transmission of the acknowledgement."""

STAGE_OVERHEAD_S: Final = 180.0
"""Time for everything but the stage itself: two starts of a child process (at most 60 s each),
reading, storing, recording and publishing under load."""


class Section(BaseModel):
    """A group of settings."""

    # The value of a setting may be a secret, so errors must not contain it.
    model_config = ConfigDict(frozen=True, extra="forbid", hide_input_in_errors=True)


class BrokerSettings(Section):
    """The connection to RabbitMQ, and which queues it has.

    ``subscribers`` are those of this installation; None: all.
    """

    amqp_url: AmqpUrl = "amqp://guest:guest@127.0.0.1:5672/"
    topology_prefix: TopologyPrefix = ""
    retry_delays_s: Delays = Field((5, 30, 120, 600), min_length=1, max_length=10)
    subscribers: Names | None = None


class StoreSettings(Section):
    """The storage of photos and the database of status documents."""

    mongo_url: MongoUrl = "mongodb://127.0.0.1:27017/photo_pipeline"
    storage_url: FolderUrl = Field(default_factory=lambda: Path("data/photos").resolve().as_uri())


class HttpSettings(Section):
    """The API and the probe port."""

    url: str | None = None  # of the service, for the commands that call it
    http_host: Hosts = "127.0.0.1"
    http_port: int = Field(8000, ge=0, le=65_535)
    health_host: Hosts | None = None  # depends on strict or legacy defaults: storage/defaults.py
    health_port: int = Field(0, ge=0, le=65_535)
    public_url: PublicUrlSetting = UNKNOWN
    allowed_origins: Origins = ()
    picture_delivery: Delivery = "api"
    tdm_policy_url: WebPage | None = None
    max_upload_bytes: Bytes = Field(100 * MIB, ge=1)
    refused_formats: Names = ()
    reject_reasons: Sentences = Field((), max_length=9)  # digit keys 1 to 9 in the web UI
    # Each may use 2 MiB of memory. An idle API process uses 60 MiB, and its container has 512.
    max_uploads: int = Field(100, ge=1, le=10_000)
    min_upload_bytes_per_s: Bytes = Field(1000, ge=0)  # slower than any phone; 0: no limit
    # Room for a hundred uploads of 4 MB, for their renditions, and for those of earlier uploads.
    storage_reserve_bytes: Bytes = Field(1024 * MIB, ge=0)


class AccessSettings(Section):
    """Who may call the API: everybody, unless there are keys or trusted proxies.

    ``open_to_everybody`` allows listening beyond this machine without either. ``strict_defaults``
    overrides the installation's choice of strict or legacy defaults.
    """

    open_to_everybody: bool = False
    strict_defaults: bool | None = None
    api_keys: str = ""  # their hashes
    api_keys_file: FilePath | None = None  # a setting of its own, because the file is read again
    trusted_proxies: Networks = ()
    proxy_user_header: str = "X-Forwarded-User"
    proxy_groups_header: str = "X-Forwarded-Groups"
    group_scopes: str = ""
    api_key: SecretStr | None = None  # for the commands that call the service
    signing_secrets: Secrets = Field((), max_length=2)  # the first signs, both are valid
    signing_lifetime_s: Seconds = Field(86_400, ge=60, le=30 * 86_400)

    @model_validator(mode="after")
    def _consistent(self) -> Self:
        if self.api_keys and self.api_keys_file:
            raise ValueError("PHOTO_API_KEYS and PHOTO_API_KEYS_FILE are both set; remove one")
        if self.trusted_proxies and not self.group_scopes:
            raise ValueError(
                "PHOTO_GROUP_SCOPES is missing; it says what people behind PHOTO_TRUSTED_PROXIES "
                "may do, such as *=read"
            )
        return self

    @property
    def signer(self) -> Signer:
        """The signer of picture URLs."""
        secrets = tuple(each.get_secret_value().encode() for each in self.signing_secrets)
        return Signer(secrets=secrets, lifetime_s=int(self.signing_lifetime_s))

    @property
    def key_headers(self) -> dict[str, str]:
        """The headers with which a command calls the service."""
        key = self.api_key
        return {} if key is None else {"Authorization": f"Bearer {key.get_secret_value()}"}


class WorkSettings(Section):
    """Stage workers."""

    concurrency: int = Field(1, ge=1, le=256)
    max_pixels: Pixels = Field(110_000_000, ge=1)  # phones of 108 megapixels
    stage_timeout_s: Seconds = Field(60, gt=0, le=86_400)
    stage_memory_bytes: Bytes = Field(2048 * MIB, ge=256 * MIB)
    consumer_timeout_s: Seconds = Field(1800, ge=600, le=7 * 86_400)
    understanding: Understanding = "tags"
    models_dir: FilePath | None = None
    object_model: FilePath | None = None
    object_labels: FilePath | None = None
    c2pa_trust_file: FilePath | None = None

    @property
    def handling_s(self) -> float:
        """Time limit for one try at a delivery, and for the start of its last try.

        It is half of what RabbitMQ allows, so that the last try ends in time too.
        """
        return (self.consumer_timeout_s - CONSUMER_MARGIN_S) / 2

    @model_validator(mode="after")
    def _consistent(self) -> Self:
        if self.object_labels is not None and self.object_model is None:
            raise ValueError("PHOTO_OBJECT_MODEL is missing; PHOTO_OBJECT_LABELS names its classes")
        longest_s = self.handling_s - STAGE_OVERHEAD_S
        if self.stage_timeout_s > longest_s:
            raise ValueError(
                f"PHOTO_STAGE_TIMEOUT_S must be at most {longest_s:g}: two tries must fit into "
                f"PHOTO_CONSUMER_TIMEOUT_S={self.consumer_timeout_s:g}, after which RabbitMQ "
                "redelivers the photo"
            )
        return self


class SearchSettings(Section):
    """The role ``search``; ``min_match`` is a logit of the model, ``min_similar`` a cosine."""

    search_max_photos: int = Field(1_000_000, ge=1)
    min_match: float = Field(-8, ge=-16, le=10)
    min_similar: float = Field(0.75, ge=0, le=1)


class SigningSettings(Section):
    """The certificate that signs renditions, and its key, which never enters the sandbox."""

    c2pa_chain_file: FilePath | None = None
    c2pa_key_file: FilePath | None = None

    @model_validator(mode="after")
    def _complete(self) -> Self:
        if (self.c2pa_chain_file is None) != (self.c2pa_key_file is None):
            raise ValueError("set both PHOTO_C2PA_CHAIN_FILE and PHOTO_C2PA_KEY_FILE, or neither")
        return self


class NotifySettings(Section):
    """The webhooks of the subscriber ``notify``; without a URL it sends none."""

    webhook_urls: WebhookUrls = ()
    webhook_secret: SecretStr | None = Field(None, min_length=16)
    webhook_allowed_networks: Networks = ()
    # Three days, as the example of Standard Webhooks 1.0.0: 5 s, 5 and 30 min, 2, 5, 10, 14, 20 and
    # 24 h. A receiver can be repaired on a Monday.
    webhook_retry_delays_s: Delays = Field(
        (5, 300, 1800, 7200, 18_000, 36_000, 50_400, 72_000, 86_400), min_length=1, max_length=10
    )

    @model_validator(mode="after")
    def _has_secret(self) -> Self:
        if self.webhook_urls and self.webhook_secret is None:
            raise ValueError("PHOTO_WEBHOOK_SECRET is missing; it signs webhooks")
        return self


class ArchiveSettings(Section):
    """The storage of the subscriber ``archive``; without a URL it copies nothing.

    ``archive_erase``: a photo that is deleted is also erased there.
    """

    archive_url: FolderUrl | None = None
    archive_erase: bool = False


class ProcessSettings(Section):
    """Presets, embedded servers, shutdown, logging and traces."""

    presets_file: FilePath | None = None
    embedded_port: int = Field(0, ge=0, le=65_000)
    shutdown_grace_s: Seconds = Field(30, ge=0, le=3600)
    log_format: LogFormat = Field(
        default_factory=lambda: "console" if sys.stderr.isatty() else "json"
    )
    log_level: LogLevel = "info"
    traces_url: WebUrl | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Settings:
    """All sections."""

    broker: BrokerSettings
    store: StoreSettings
    http: HttpSettings
    access: AccessSettings
    work: WorkSettings
    signing: SigningSettings
    notify: NotifySettings
    archive: ArchiveSettings
    process: ProcessSettings
    search: SearchSettings = field(default_factory=SearchSettings)

    def retry_delays_s(self, subscriber: str) -> tuple[float, ...]:
        """Return the delays before further attempts of a subscriber; webhooks have their own.

        In 0.1.0 PHOTO_RETRY_DELAYS_S applied to webhooks too. It still does if only it is set.
        """
        own = "webhook_retry_delays_s" in self.notify.model_fields_set
        if subscriber == "notify" and (own or "retry_delays_s" not in self.broker.model_fields_set):
            return self.notify.webhook_retry_delays_s
        return self.broker.retry_delays_s


SECTIONS: Final[Mapping[str, type[Section]]] = get_type_hints(Settings)
