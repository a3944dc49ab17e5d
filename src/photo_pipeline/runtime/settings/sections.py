"""The settings, in sections. Each part of the program gets only the section that it needs."""

import sys
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, Self, get_type_hints

from pydantic import BaseModel, ConfigDict, Field, SecretStr, model_validator

from photo_pipeline.runtime.settings.field_types import (
    AmqpUrl,
    AspectRatios,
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
    Phrases,
    Pixels,
    PostgresUrl,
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
from photo_pipeline.runtime.urls.public_url import UNKNOWN
from photo_pipeline.runtime.urls.signed_urls import Signer

MIB: Final = 1024 * 1024

CONSUMER_MARGIN_S: Final = 60.0
"""A worker settles a delivery this long before RabbitMQ's ``consumer_timeout`` would close its
connection. The margin covers the last pause between two tries, and sending the acknowledgement."""

STAGE_OVERHEAD_S: Final = 180.0
"""The time that an attempt needs besides the transform: two waits for a child process to start (at
most 60 s each), and reading, storing, recording and publishing under load."""


class Section(BaseModel, frozen=True):
    """A group of settings; the docstrings of sections and fields are the settings reference."""

    # The value of a setting may be a secret, so errors must not contain it.
    model_config = ConfigDict(extra="forbid", hide_input_in_errors=True)


class BrokerSettings(Section, frozen=True):
    """RabbitMQ and its queues."""

    amqp_url: AmqpUrl = "amqp://guest:guest@127.0.0.1:5672/"
    """The URL of RabbitMQ. For a cluster, list its nodes:
    `amqp://user:password@a:5672,b:5672,c:5672/`."""
    topology_prefix: TopologyPrefix = ""
    """A prefix for every queue and exchange, to separate pipelines that share a broker."""
    retry_delays_s: Delays = Field(default=(5, 30, 120, 600), min_length=1, max_length=10)
    """The delays before retries, except those of webhooks and purges.

    A photo gets one more attempt than there are delays. Each delay has its own queue, so all delays
    must differ: write `120,121`, not `120,120`.
    """
    subscribers: Names | None = None
    """A list of the subscribers that this installation runs, or `none`. Use the same value for all
    roles. Default: all."""


class StoreSettings(Section, frozen=True):
    """MongoDB and the photo storage."""

    mongo_url: MongoUrl = "mongodb://127.0.0.1:27017/photo_pipeline"
    """The URL of a standalone MongoDB or a replica set, with the database in the path."""
    storage_url: FolderUrl = Field(default_factory=lambda: Path("data/photos").resolve().as_uri())
    """The folder for originals and renditions, which all roles share: `file:///absolute/folder` or
    `s3://bucket/folder`. See docs/operations/storage.md. Default: `./data/photos`."""
    s3_access_key_id: str | None = None
    """The access key for the photo storage and the archive in S3. It overrides all other
    credentials, so that `AWS_ACCESS_KEY_ID` can be the key of the backups."""
    s3_secret_access_key: SecretStr | None = None
    """The secret of `PHOTO_S3_ACCESS_KEY_ID`."""
    trash_s: Seconds = Field(default=7 * 86_400, ge=0, le=365 * 86_400)
    """How long a deleted photo can be restored. With 0, deletions are final. Only the API reads it.
    See docs/guides/deletion.md."""

    @model_validator(mode="after")
    def _require_whole_access_key(self) -> Self:
        if bool(self.s3_access_key_id) != bool(self.s3_secret_access_key):
            raise ValueError(
                "PHOTO_S3_ACCESS_KEY_ID and PHOTO_S3_SECRET_ACCESS_KEY: set both or neither"
            )
        return self


class HttpSettings(Section, frozen=True):
    """HTTP server and uploads."""

    url: str | None = None
    """The URL of the service, for commands that call it, such as `submit`."""
    http_host: Hosts = ("127.0.0.1",)
    """A list of IP addresses to listen on. Containers use `0.0.0.0`, and `::` means all IPv6 and
    IPv4 addresses. To listen on a non-loopback address, the API needs keys or
    `PHOTO_OPEN_TO_EVERYBODY`.
    """
    http_port: int = Field(default=8000, ge=0, le=65_535)
    """The port of the API. With 0, the system chooses a free port."""
    api_processes: int = Field(default=1, ge=1, le=64)
    """The number of API processes that share the port; each can use one CPU core. Each needs its
    own memory, and has its own `PHOTO_MAX_UPLOADS`. Other roles run only once. See
    docs/operations/running.md."""
    health_host: Hosts = ("127.0.0.1",)
    """A list of IP addresses on which ``PHOTO_HEALTH_PORT`` listens. Containers use `0.0.0.0`."""
    health_port: int = Field(default=0, ge=0, le=65_535)
    """The port for probes and metrics, in any role. 0 turns it off."""
    public_url: PublicUrlSetting = UNKNOWN
    """The URL at which clients reach the API, such as `https://example.org/photos-api`. See
    docs/operations/proxy.md."""
    allowed_origins: Origins = ()
    """A list of origins whose web pages may call the API (CORS), such as `https://gallery.example`.
    """
    picture_delivery: Delivery = "api"
    """With `api`, the API sends pictures itself. With `redirect`, it redirects clients to S3. See
    docs/operations/storage.md."""
    aspect_ratios: AspectRatios = Field(default=("1:1", "4:3", "16:9"), max_length=12)
    """Up to 12 aspect ratios of public crops such as `/photos/{id}/w640-16x9`. Unlike for other
    settings, an empty value does not mean the default: it allows no crops, as `none` does."""
    gated_max_age_s: Seconds = Field(default=0, ge=0, le=365 * 86_400)
    """How long shared caches may keep the passed or approved pictures of presets with a gate.
    Browsers always revalidate them. Without a purge, a rejection takes this long to reach a CDN.
    See docs/guides/cdn.md. Default: `5m` with `PHOTO_PURGE_URLS`, otherwise `0s`."""
    cache_signed_urls: bool = False
    """Lets shared caches keep pictures with signed URLs until the URLs expire. Set it only if every
    cache has the whole query string in its key."""
    tdm_policy_url: WebPage | None = None
    """The URL of your terms for text and data mining. Pictures link to it in the `tdm-policy`
    header."""
    max_upload_bytes: Bytes = Field(default=100 * MIB, ge=1)
    """The size of the largest accepted upload."""
    refused_formats: Names = ()
    """A list of input formats to refuse, such as `heic,avif`."""
    reject_reasons: Sentences = Field(default=(), max_length=9)
    """Up to nine rejection reasons, which the web UI offers with the shortcuts 1 to 9.

    Separate them with semicolons or line breaks.
    """
    max_uploads: int = Field(default=100, ge=1, le=10_000)
    """The number of concurrent uploads per API process. Each can use 2 MiB of memory; the default
    suits a container with 512 MiB."""
    owner_max_per_day: int | None = Field(default=None, ge=0)
    """The `max_per_day` of owners who have none of their own: how many uploads, replacements and
    edits of pictures each may start in a day. Without it, there is no limit."""
    owner_max_queued: int = Field(default=10, ge=0, le=10_000)
    """How many uploads of one owner wait in the queues while the workers are busy. The others wait
    in MongoDB, so that [owners take turns](owners.md#taking-turns). With 0, uploads are processed
    in the order of their arrival. Give `api` and `reconcile` the same value."""
    min_upload_bytes_per_s: Bytes = Field(default=1000, ge=0)
    """The minimum average speed of an upload.

    After 30 seconds, the API aborts slower uploads. The default is slower than any phone. 0 turns
    the limit off.
    """
    storage_reserve_bytes: Bytes = Field(default=1024 * MIB, ge=0)
    """The API refuses uploads when the photo storage has less free space than this, so that
    accepted photos can still be processed. The default has room for a hundred uploads of 4 MB and
    their renditions.
    """


class AccessSettings(Section, frozen=True):
    """Access control.

    Everybody may call the API unless you configure keys or trusted proxies. See
    docs/reference/access.md.
    """

    open_to_everybody: bool = False
    """Allows an API without keys or trusted proxies to listen on a non-loopback address, or to have
    a `PHOTO_PUBLIC_URL` that other machines reach."""
    api_keys: str = ""
    """The lines of a key file, separated by semicolons or line breaks."""
    api_keys_file: FilePath | None = None
    """The file with the hashes of the API keys. The API reloads it when it changes, and on SIGHUP.
    """
    trusted_proxies: Networks = ()
    """A list of IP addresses and networks of proxies that authenticate users, such as
    `10.0.3.7,fd00::/8`."""
    proxy_user_header: str = "X-Forwarded-User"
    """The header in which a trusted proxy sends the user's name."""
    proxy_groups_header: str = "X-Forwarded-Groups"
    """The header in which a trusted proxy sends the user's groups."""
    group_scopes: str = ""
    """The scopes of each group, such as `moderators=read,review; *=read`. Required with
    `PHOTO_TRUSTED_PROXIES`."""
    api_key: SecretStr | None = None
    """The key that commands such as `submit` send to the service."""
    signing_secrets: Secrets = Field(default=(), max_length=2)
    """One or two secrets for signed picture URLs, each of at least 16 characters. The first one
    signs, and both are accepted. Use the same value for all roles. Default: a random secret, which
    the service keeps in its database."""
    signing_lifetime_s: Seconds = Field(default=86_400, ge=60, le=30 * 86_400)
    """The longest time for which a signed URL is valid. It is valid for at least half of this time.
    """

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
        secrets = tuple(each.get_secret_value().encode() for each in self.signing_secrets)
        lifetime_s = int(self.signing_lifetime_s)
        return Signer(secrets=secrets, lifetime_s=lifetime_s)

    @property
    def key_headers(self) -> dict[str, str]:
        """The headers with which a command calls the service."""
        key = self.api_key
        return {} if key is None else {"Authorization": f"Bearer {key.get_secret_value()}"}


class WorkSettings(Section, frozen=True):
    """Workers and models."""

    concurrency: int = Field(default=1, ge=1, le=256)
    """The number of photos that a stage processes at once, each in a child process. It is also the
    number of concurrent events for subscribers that set no limit of their own. `archive` takes at
    least 8."""
    max_pixels: Pixels = Field(default=110_000_000, ge=1)
    """The largest accepted image, in pixels. The default admits photos from 108-megapixel phones.
    """
    stage_timeout_s: Seconds = Field(default=60, gt=0, le=86_400)
    """The time limit for one photo in one stage; loading the models does not count. With the
    default of `PHOTO_CONSUMER_TIMEOUT_S`, it can be at most 690 seconds."""
    stage_memory_bytes: Bytes = Field(default=2048 * MIB, ge=256 * MIB)
    """The address space of a child process. Libraries get 96 MiB more, the image model 160 MiB,
    the OCR model 256 MiB, and the NSFW model 1.5 times its size."""
    consumer_timeout_s: Seconds = Field(default=1800, ge=600, le=7 * 86_400)
    """RabbitMQ's `consumer_timeout`. Set it if your broker uses another value. RabbitMQ redelivers
    messages that are not acknowledged in this time, so workers acknowledge or requeue them before
    it ends.
    """
    understanding: Understanding = "tags"
    """Which parts of the image-text model run: `off`, `tags` (tags and similar photos) or `search`
    (also search by description and moderation rules). See docs/reference/detection.md."""
    allowed_labels: Phrases = ()
    """Withheld labels to show and search again, such as `rifle, bikini`, or `all`. Give every role
    the same value. See docs/reference/detection.md."""
    models_dir: FilePath | None = None
    """The folder that models are read from and downloaded to. Default: the user's cache folder."""
    object_model: FilePath | None = None
    """The ONNX file of an object detector. See docs/reference/detection.md."""
    object_labels: FilePath | None = None
    """A text file with the object detector's class names, one per line. `detect` checks it at
    startup. Default: the names in the model, or else those of COCO."""
    unsafe_model: str | None = None
    """The NSFW model: a folder, a Hugging Face repository as `owner/name` or `owner/name@revision`,
    or `open-nsfw`. See docs/reference/detection.md. Default: `Marqo/nsfw-image-detection-384`."""
    unsafe_labels: Phrases = Field(default=("nsfw",), min_length=1)
    """The classes of that classifier whose probabilities add up to the NSFW score, separated by
    commas, in any letter case. The built-in models ignore it."""
    ocr_model: FilePath | None = None
    """A folder with `det.onnx`, `rec.onnx` and `rec.yml` of PP-OCR, which reads text in pictures.
    See docs/reference/detection.md. Default: the model is downloaded when a preset needs it."""
    plate_model: FilePath | None = None
    """A folder with `model.safetensors` of `google/owlvit-base-patch32`, which finds licence
    plates. See docs/guides/blurring.md. Default: the model is downloaded when a preset needs it."""
    c2pa_trust_file: FilePath | None = None
    """A PEM file with the certificates to trust in the Content Credentials of uploads."""

    @property
    def handling_s(self) -> float:
        """The time limit for one try at handling a delivery, and for starting another try.

        It is half of what RabbitMQ allows, so that a try that starts late still ends in time.
        """
        return (self.consumer_timeout_s - CONSUMER_MARGIN_S) / 2

    @model_validator(mode="after")
    def _consistent(self) -> Self:
        if self.object_labels is not None and self.object_model is None:
            raise ValueError("PHOTO_OBJECT_MODEL is missing; PHOTO_OBJECT_LABELS names its classes")
        if self.unsafe_labels != ("nsfw",) and self.unsafe_model is None:
            raise ValueError("PHOTO_UNSAFE_MODEL is missing; PHOTO_UNSAFE_LABELS names its classes")
        longest_s = self.handling_s - STAGE_OVERHEAD_S
        if self.stage_timeout_s > longest_s:
            raise ValueError(
                f"PHOTO_STAGE_TIMEOUT_S must be at most {longest_s:g}: two tries must fit into "
                f"PHOTO_CONSUMER_TIMEOUT_S={self.consumer_timeout_s:g}, after which RabbitMQ "
                "redelivers the photo"
            )
        return self


class SearchSettings(Section, frozen=True):
    """Search by description.

    The `search` role reads these settings. See docs/reference/search.md.
    """

    search_url: PostgresUrl | None = None
    """A PostgreSQL database with pgvector for the index, such as
    `postgresql://user:password@host/database`. It may list several hosts, or name a socket. Without
    it, the index is in memory. See docs/operations/pgvector.md."""
    search_max_photos: int = Field(default=1_000_000, ge=1)
    """The largest number of photos in the in-memory index."""
    min_match: float = Field(default=-8, ge=-16, le=10)
    """The lowest score of a hit for `about`, on the model's logit scale. With `-5`, you get fewer
    but more reliable hits."""
    min_similar: float = Field(default=0.75, ge=0, le=1)
    """The lowest `score` (cosine similarity) of a similar photo."""


class SigningSettings(Section, frozen=True):
    """Content Credentials.

    To get a certificate, see docs/reference/content-credentials.md.
    """

    c2pa_chain_file: FilePath | None = None
    """A PEM file with the certificate that signs renditions, and its chain up to the root."""
    c2pa_key_file: FilePath | None = None
    """A PEM file with its private key, which never enters the sandbox. Required with
    `PHOTO_C2PA_CHAIN_FILE`."""

    @model_validator(mode="after")
    def _complete(self) -> Self:
        if (self.c2pa_chain_file is None) != (self.c2pa_key_file is None):
            raise ValueError("set both PHOTO_C2PA_CHAIN_FILE and PHOTO_C2PA_KEY_FILE, or neither")
        return self


class NotifySettings(Section, frozen=True):
    """Webhooks and cache purges.

    The `notify` role reads these settings. See docs/reference/webhooks.md.
    """

    webhook_urls: WebhookUrls = ()
    """A list of the URLs that receive webhooks."""
    webhook_secret: SecretStr | None = Field(default=None, min_length=16)
    """The secret that signs webhooks: `whsec_` followed by base64, at least 16 characters. Required
    with `PHOTO_WEBHOOK_URLS`. To rotate it, set two secrets: `OLD,NEW`."""
    webhook_allowed_networks: Networks = ()
    """A list of private networks that webhooks may reach, such as `10.1.0.0/16,fd00::/8`."""
    webhook_retry_delays_s: Delays = Field(
        default=(5, 300, 1800, 7200, 18_000, 36_000, 50_400, 72_000, 86_400),
        min_length=1,
        max_length=10,
    )
    """Up to ten delays before retries, each at most a day. The default is the schedule that
    Standard Webhooks suggests: it lasts three days, so a receiver can be repaired after a weekend.
    """
    purge_urls: WebhookUrls = ()
    """A list of the purge URLs of Varnish, Fastly or Cloudflare.

    When a photo's pictures are removed or replaced, each URL receives the photo's id as a cache
    tag. A purge is retried until it succeeds. See docs/guides/cdn.md.
    """
    purge_token: SecretStr | None = None
    """The CDN's API token. It is sent to each of `PHOTO_PURGE_URLS`."""
    purge_batch: int | None = Field(default=None, ge=1, le=100)
    """The most photo ids in one purge request, for all of `PHOTO_PURGE_URLS`. Default: 100 for
    Cloudflare, Fastly and the supplied Varnish configuration, otherwise 1."""

    @model_validator(mode="after")
    def _consistent(self) -> Self:
        if self.webhook_urls and self.webhook_secret is None:
            raise ValueError("PHOTO_WEBHOOK_SECRET is missing; it signs webhooks")
        if self.purge_token and not self.purge_token.get_secret_value().isprintable():
            raise ValueError("PHOTO_PURGE_TOKEN must be a single line")
        return self


class ArchiveSettings(Section, frozen=True):
    """Archive.

    The `archive` role reads these settings. See docs/operations/archive.md.
    """

    archive_url: FolderUrl | None = None
    """The folder of the archive, written like `PHOTO_STORAGE_URL`. An empty value turns the
    archive off. Compose and Kubernetes set a folder if you do not name the variable at all."""
    archive_erase: bool = False
    """Whether a deleted photo also leaves the archive, after the trash. An erased one always does.
    """


class ProcessSettings(Section, frozen=True):
    """Presets, shutdown and logging."""

    settings_file: FilePath | None = None
    """A file with further variables, one `NAME=value` per line. Every role and command reads it at
    startup. The environment overrides it."""
    presets_file: FilePath | None = None
    """A TOML file with your presets. The API reloads it when it changes, and on SIGHUP. See
    docs/reference/presets.md."""
    embedded_port: int = Field(default=0, ge=0, le=65_000)
    """The first of 20 ports that the embedded servers use. With 0, they choose ports between 20000
    and 32000."""
    shutdown_grace_s: Seconds = Field(default=30, ge=0, le=3600)
    """The time that photos and requests in progress get to finish after SIGTERM."""
    log_format: LogFormat = Field(
        default_factory=lambda: "console" if sys.stderr.isatty() else "json"
    )
    """The format of the log: `console` or `json`. Default: `console` on a terminal, otherwise
    `json`."""
    log_level: LogLevel = "info"
    """The lowest level that is logged: `debug`, `info`, `warning` or `error`."""
    traces_url: WebUrl | None = None
    """The URL of an OpenTelemetry collector (OTLP over HTTP), such as `http://collector:4318`. The
    `monitor` role sends traces to it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Settings:
    """All sections. No variable sets ``is_fixture``: only the pytest fixture's process does."""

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
    is_fixture: bool = False

    def retry_delays_s(self, subscriber: str) -> tuple[float, ...]:
        """Return the delays before further attempts of a subscriber; webhooks have their own."""
        if subscriber == "notify":
            return self.notify.webhook_retry_delays_s
        return self.broker.retry_delays_s


SECTIONS: Final[Mapping[str, type[Section]]] = {
    name: kind for name, kind in get_type_hints(Settings).items() if issubclass(kind, Section)
}
