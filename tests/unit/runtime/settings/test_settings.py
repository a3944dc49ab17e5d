"""Settings: parsing, validation, and errors without secrets."""

from datetime import timedelta
from pathlib import Path

import pytest

from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.settings import MIB, read_settings
from photo_pipeline.runtime.settings.field_types import each_host
from photo_pipeline.runtime.settings.url_in_file import latest
from photo_pipeline.storage.delivery_log import REMEMBERED


def test_defaults() -> None:
    settings = read_settings({})
    assert settings.http.http_port == 8000
    assert settings.http.health_port == 0
    assert settings.http.max_upload_bytes == 100 * MIB
    assert settings.work.max_pixels == 110_000_000
    assert settings.work.concurrency == 1
    assert settings.work.stage_timeout_s == 60
    assert settings.work.stage_memory_bytes == 2048 * MIB
    assert settings.work.consumer_timeout_s == 1800
    assert list(settings.broker.retry_delays_s) == [5, 30, 120, 600]
    assert settings.broker.topology_prefix == ""
    assert settings.process.shutdown_grace_s == 30


def test_values_are_parsed() -> None:
    settings = read_settings(
        {
            "PHOTO_RETRY_DELAYS_S": "0.5, 2",
            "PHOTO_HTTP_PORT": "9001",
            "PHOTO_MONGO_URL": "mongodb://h/photos",
            "PHOTO_LOG_LEVEL": "",
            "PATH": "/bin",
        }
    )
    assert list(settings.broker.retry_delays_s) == [0.5, 2]
    assert settings.http.http_port == 9001
    assert settings.process.log_level == "info"


def test_all_errors_are_reported_together_without_values() -> None:
    with pytest.raises(SettingsError) as caught:
        read_settings(
            {
                "PHOTO_AMQP_URL": "http://user:topsecret@host",
                "PHOTO_MONGO_URL": "mongodb://user:topsecret@host",
                "PHOTO_HTTP_PORT": "70000",
                "PHOTO_RETRY_DELAYS_S": "5,topsecret",
                "PHOTO_HTPP_PORT": "1",
                "PHOTO_CONCURRENCY": "0",
            }
        )
    errors = str(caught.value)
    assert "topsecret" not in errors
    lines = errors.splitlines()
    assert len(lines) == 6
    for name in (
        "AMQP_URL",
        "MONGO_URL",
        "HTTP_PORT",
        "RETRY_DELAYS_S",
        "HTPP_PORT",
        "CONCURRENCY",
    ):
        assert any(line.startswith(f"PHOTO_{name}: ") for line in lines), name


def test_errors_describe_the_right_value() -> None:
    with pytest.raises(SettingsError) as caught:
        read_settings(
            {
                "PHOTO_CONCURRENCY": "four",
                "PHOTO_HTPP_PORT": "1",
                "PHOTO_LOG_FORMAT": "xml",
                "PHOTO_MAX_PIXELS": "many",
                "PHOTO_RETRY_DELAYS_S": "5,soon",
                "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "somewhere",
                "PHOTO_WEBHOOK_SECRET": "short",
            }
        )
    assert str(caught.value).splitlines() == [
        "PHOTO_CONCURRENCY: must be a whole number, such as 1",
        "PHOTO_HTPP_PORT: unknown setting; did you mean PHOTO_HTTP_PORT?",
        "PHOTO_LOG_FORMAT: must be one of: console, json",
        "PHOTO_MAX_PIXELS: must be a number of pixels, such as 100000000 or 100MP",
        "PHOTO_RETRY_DELAYS_S: item 2 must be a number of seconds, such as 90, 90s or 1.5min",
        "PHOTO_WEBHOOK_ALLOWED_NETWORKS: item 1 must be a network such as 10.0.0.0/8 or fd00::/8",
        "PHOTO_WEBHOOK_SECRET: must have at least 16 characters",
    ]


def test_number_without_a_default_has_no_example() -> None:
    with pytest.raises(SettingsError, match=r"^PHOTO_PURGE_BATCH: must be a whole number$"):
        read_settings({"PHOTO_PURGE_BATCH": "ten"})


def test_a_file_can_contain_the_value(tmp_path: Path) -> None:
    secret = tmp_path / "amqp"
    secret.write_text("amqp://user:password@rabbit/\n")
    settings = read_settings({"PHOTO_AMQP_URL_FILE": str(secret)})
    assert settings.broker.amqp_url == "amqp://user:password@rabbit/"


def test_an_unreadable_or_ambiguous_file_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(SettingsError, match="PHOTO_AMQP_URL_FILE: cannot read"):
        read_settings({"PHOTO_AMQP_URL_FILE": str(tmp_path / "missing")})
    (tmp_path / "url").write_text("amqp://a/")
    with pytest.raises(SettingsError, match="is set as well"):
        read_settings({"PHOTO_AMQP_URL": "amqp://a/", "PHOTO_AMQP_URL_FILE": str(tmp_path / "url")})


def test_the_presets_file_is_a_path_although_its_name_ends_in_file(tmp_path: Path) -> None:
    path = tmp_path / "presets.toml"
    assert read_settings({"PHOTO_PRESETS_FILE": str(path)}).process.presets_file == path


def test_a_folder_may_be_given_as_a_path() -> None:
    settings = read_settings({"PHOTO_STORAGE_URL": "/srv/my photos"})
    assert settings.store.storage_url == "file:///srv/my%20photos"


@pytest.mark.parametrize(
    "url", ["file://relative/folder", "file://", "file:///", "file:///a?b", "ftp://host/a"]
)
def test_an_invalid_storage_url_is_refused(url: str) -> None:
    with pytest.raises(SettingsError, match="PHOTO_STORAGE_URL"):
        read_settings({"PHOTO_STORAGE_URL": url})


@pytest.mark.parametrize("delays", ["5,5", "12345.61,12345.62", "0", "0.0001", ""])
def test_retry_delays_must_be_valid_and_distinct(delays: str) -> None:
    if not delays:  # an empty variable counts as not set
        assert len(read_settings({"PHOTO_RETRY_DELAYS_S": delays}).broker.retry_delays_s) == 4
        return
    with pytest.raises(SettingsError, match="PHOTO_RETRY_DELAYS_S"):
        read_settings({"PHOTO_RETRY_DELAYS_S": delays})


def test_unusual_values_are_reported_as_errors(tmp_path: Path) -> None:
    binary = tmp_path / "binary"
    binary.write_bytes(b"\xff\xfe")
    with pytest.raises(SettingsError) as caught:
        read_settings(
            {
                "PHOTO_AMQP_URL": "amqp://u:p@h:port/",
                "PHOTO_MONGO_URL_FILE": str(binary),
                "PHOTO_SHUTDOWN_GRACE_S": "inf",
            }
        )
    assert len(str(caught.value).splitlines()) == 3


@pytest.mark.parametrize("url", ["amqp://", "amqp:///vhost", "amqp://u:p/w@host:5672x/"])
def test_an_invalid_broker_url_is_refused(url: str) -> None:
    with pytest.raises(SettingsError, match="PHOTO_AMQP_URL"):
        read_settings({"PHOTO_AMQP_URL": url})


def test_log_levels_ignore_case() -> None:
    assert read_settings({"PHOTO_LOG_LEVEL": "DEBUG"}).process.log_level == "debug"


@pytest.mark.parametrize("service", ["PHOTO", "PHOTO_API", "PHOTO_HTTP"])
def test_service_variables_of_kubernetes_are_ignored(service: str) -> None:
    settings = read_settings(
        {
            f"{service}_SERVICE_HOST": "10.0.0.1",
            f"{service}_SERVICE_PORT": "8080",
            f"{service}_SERVICE_PORT_METRICS": "8080",
            f"{service}_PORT": "tcp://10.0.0.1:8080",
            f"{service}_PORT_8080_TCP": "tcp://10.0.0.1:8080",
            f"{service}_PORT_8080_TCP_PROTO": "tcp",
            f"{service}_PORT_8080_TCP_PORT": "8080",
            f"{service}_PORT_8080_TCP_ADDR": "10.0.0.1",
        }
    )
    assert settings.http.http_port == 8000


@pytest.mark.parametrize("name", ["PHOTO_PORT", "PHOTO_HTTP_PROT", "PHOTO_SERVICE_URL"])
def test_misspelt_setting_is_not_taken_for_a_service_variable(name: str) -> None:
    with pytest.raises(SettingsError, match=f"{name}: unknown setting"):
        read_settings({name: "8080"})


def test_webhooks_need_a_secret() -> None:
    with pytest.raises(SettingsError) as errors:
        read_settings({"PHOTO_WEBHOOK_URLS": "https://a.example/hook, https://b.example/hook"})
    assert "PHOTO_WEBHOOK_SECRET is missing" in str(errors.value)


def test_webhook_settings_are_parsed_and_hide_the_secret() -> None:
    settings = read_settings(
        {
            "PHOTO_WEBHOOK_URLS": "https://a.example/hook, https://b.example/hook",
            "PHOTO_WEBHOOK_SECRET": "sixteen characters",
            "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "10.1.0.0/16, fd00::/8",
        }
    )
    assert settings.notify.webhook_urls == ("https://a.example/hook", "https://b.example/hook")
    assert [str(n) for n in settings.notify.webhook_allowed_networks] == ["10.1.0.0/16", "fd00::/8"]
    assert "sixteen" not in repr(settings)


@pytest.mark.parametrize(
    ("stage_timeout_s", "consumer_timeout_s", "accepted"),
    [("690", "", True), ("691", "", False), ("691", "3600", True), ("91", "600", False)],
)
def test_the_stage_timeout_must_fit_into_the_consumer_timeout(
    stage_timeout_s: str, consumer_timeout_s: str, accepted: bool
) -> None:
    environment = {
        "PHOTO_STAGE_TIMEOUT_S": stage_timeout_s,
        "PHOTO_CONSUMER_TIMEOUT_S": consumer_timeout_s,
    }
    if not accepted:
        with pytest.raises(SettingsError, match="PHOTO_STAGE_TIMEOUT_S must be at most") as errors:
            read_settings(environment)
        assert "RabbitMQ redelivers the photo" in str(errors.value)
        return
    work = read_settings(environment).work
    # The last try starts within the first half and has the second half to end.
    assert work.stage_timeout_s < work.handling_s
    assert 2 * work.handling_s < work.consumer_timeout_s


def test_a_broker_url_can_have_several_hosts() -> None:
    url = "amqp://user:p,w@a:5672,b,[::1]:5673/vhost?x=1,2"
    assert read_settings({"PHOTO_AMQP_URL": url}).broker.amqp_url == url
    assert each_host(url) == (
        "amqp://user:p,w@a:5672/vhost?x=1,2",
        "amqp://user:p,w@b/vhost?x=1,2",
        "amqp://user:p,w@[::1]:5673/vhost?x=1,2",
    )
    assert each_host("amqp://a:1") == ("amqp://a:1",)
    for wrong in ("amqp://a:1,/", "amqp://a:1,b:port/", "amqp://,a/"):
        with pytest.raises(SettingsError, match="PHOTO_AMQP_URL"):
            read_settings({"PHOTO_AMQP_URL": wrong})


FIRST, SECOND = "https://a.example/hook?x=1;y=2", "http://b.example:8080/hook#there"


def _webhooks(urls: str) -> tuple[str, ...]:
    environment = {"PHOTO_WEBHOOK_URLS": urls, "PHOTO_WEBHOOK_SECRET": "sixteen characters"}
    return read_settings(environment).notify.webhook_urls


@pytest.mark.parametrize("separator", [",", ", ", " ", "\n", "\r\n", ";", "; ", " ; ", ",\n", "\t"])
def test_lists_accept_every_separator(separator: str) -> None:
    assert _webhooks(FIRST + separator + SECOND) == (FIRST, SECOND)
    settings = read_settings(
        {
            "PHOTO_RETRY_DELAYS_S": f"5{separator}30",
            "PHOTO_WEBHOOK_ALLOWED_NETWORKS": f"10.1.0.0/16{separator}fd00::/8",
        }
    )
    assert settings.broker.retry_delays_s == (5, 30)
    assert len(settings.notify.webhook_allowed_networks) == 2


@pytest.mark.parametrize(
    "url", ["https://a.example/my hook", "https://a.example/\u200bhook", "https://a..example/hook"]
)
def test_an_invalid_url_is_refused(url: str) -> None:
    with pytest.raises(SettingsError, match="PHOTO_WEBHOOK_URLS: item"):
        _webhooks(url)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("end", ["", "\n", "\r\n"])
def test_a_file_gives_the_same_value_however_it_was_saved(
    tmp_path: Path, encoding: str, end: str
) -> None:
    (tmp_path / "secret").write_bytes(f"sixteen characters{end}".encode(encoding))
    settings = read_settings({"PHOTO_WEBHOOK_SECRET_FILE": str(tmp_path / "secret")})
    assert settings.notify.webhook_secret is not None
    assert settings.notify.webhook_secret.get_secret_value() == "sixteen characters"


def test_a_file_in_another_encoding_is_refused_without_its_content(tmp_path: Path) -> None:
    (tmp_path / "secret").write_bytes("line\nGeheimnis für alle".encode("cp1252"))
    with pytest.raises(SettingsError) as caught:
        read_settings({"PHOTO_WEBHOOK_SECRET_FILE": str(tmp_path / "secret")})
    assert str(caught.value) == (
        "PHOTO_WEBHOOK_SECRET_FILE: the file is not UTF-8 text (line 2): save it as UTF-8"
    )


def test_white_space_between_hosts_is_removed() -> None:
    settings = read_settings(
        {
            "PHOTO_AMQP_URL": "AMQP://u:p, w@a:5672, b:5672 ; c/",
            "PHOTO_MONGO_URL": "mongodb://u:p@a:1, b:2 /photos",
        }
    )
    assert settings.broker.amqp_url == "amqp://u:p, w@a:5672,b:5672,c/"
    assert settings.store.mongo_url == "mongodb://u:p@a:1,b:2/photos"


@pytest.mark.parametrize("quote", ["{}", '"{}"', "'{}'", " {} ", "\u201c{}\u201d", "{}\r"])
def test_units_quotes_and_any_case_are_accepted(quote: str) -> None:
    typed = {
        "PHOTO_HTTP_PORT": "9001",
        "PHOTO_LOG_FORMAT": "JSON",
        "PHOTO_LOG_LEVEL": "WARN",
        "PHOTO_MAX_PIXELS": "50 MP",
        "PHOTO_MAX_UPLOAD_BYTES": "100MB",
        "PHOTO_RETRY_DELAYS_S": "5s,30 s, 2min",
        "PHOTO_STAGE_MEMORY_BYTES": "2G",
        "PHOTO_STAGE_TIMEOUT_S": "90s",
    }
    settings = read_settings({name: quote.format(value) for name, value in typed.items()})
    assert settings.http.http_port == 9001
    assert settings.process.log_format == "json"
    assert settings.process.log_level == "warning"
    assert settings.work.max_pixels == 50_000_000
    assert settings.http.max_upload_bytes == 100_000_000
    assert settings.broker.retry_delays_s == (5, 30, 120)
    assert settings.work.stage_memory_bytes == 2_000_000_000
    assert settings.work.stage_timeout_s == 90


@pytest.mark.parametrize(
    ("name", "value", "example"),
    [
        ("RETRY_DELAYS_S", "1,5s", "1.5s, 30s, 2min"),
        ("RETRY_DELAYS_S", "1,5; 30", "1.5s, 30s, 2min"),
        ("MAX_UPLOAD_BYTES", "1.234", "100MiB"),
        ("MAX_PIXELS", "100.000", "100MP"),
        ("RETRY_DELAYS_S", "soon", "90s"),
        ("WEBHOOK_URLS", "https://a.example/my hook", "%20"),
    ],
)
def test_invalid_value_gets_one_message_with_an_example(
    name: str, value: str, example: str
) -> None:
    with pytest.raises(SettingsError) as caught:
        read_settings({f"PHOTO_{name}": value})
    assert example in str(caught.value)
    assert len(str(caught.value).splitlines()) == 1


@pytest.mark.parametrize("value", ["5,30,120,600", "1,5", "0.5, 2", "1.234", "1e1,.5"])
def test_numbers_of_the_first_release_keep_their_meaning(value: str) -> None:
    delays = read_settings({"PHOTO_RETRY_DELAYS_S": value}).broker.retry_delays_s
    assert delays == tuple(map(float, value.split(",")))


@pytest.mark.parametrize(
    ("typed", "url"),
    [
        ("https://example.org/photos-api", "https://example.org/photos-api"),
        ('"HTTPS://Example.org:443/photos-api/"', "https://example.org/photos-api"),
        ("http://localhost:8080/", "http://localhost:8080"),
        (
            "https://müller.example/fotos für alle",
            "https://xn--mller-kva.example/fotos%20f%C3%BCr%20alle",
        ),
    ],
)
def test_public_url_is_normalized(typed: str, url: str) -> None:
    assert read_settings({"PHOTO_PUBLIC_URL": typed}).http.public_url.text == url


@pytest.mark.parametrize(
    "url",
    [
        "example.org",
        "/photos-api",
        "ftp://a.example",
        "https://a.example?b",
        "https://u:p@a.example",
    ],
)
def test_invalid_public_url_is_refused(url: str) -> None:
    with pytest.raises(SettingsError, match=r"PHOTO_PUBLIC_URL: must be .* such as https://"):
        read_settings({"PHOTO_PUBLIC_URL": url})


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        ("", ()),
        ("None", ()),
        (" 16 x 9; 4/3 32:18, 16:9\n21:9 # cinema", ("16:9", "4:3", "21:9")),
        ("1.91:1, 9X16", ("191:100", "9:16")),
    ],
)
def test_aspect_ratios_are_read_as_people_type_them(typed: str, expected: tuple[str, ...]) -> None:
    assert read_settings({"PHOTO_ASPECT_RATIOS": typed}).http.aspect_ratios == expected


@pytest.mark.parametrize(
    "typed",
    ["16", "1:0", "-4:3", "4:3:2", "100:1", "1:11", " ".join(f"{n}:2" for n in range(1, 14))],
)
def test_invalid_aspect_ratios_are_refused(typed: str) -> None:
    with pytest.raises(SettingsError, match="PHOTO_ASPECT_RATIOS: "):
        read_settings({"PHOTO_ASPECT_RATIOS": typed})


def test_tdm_policy_url_must_be_an_http_url() -> None:
    typed = {"PHOTO_TDM_POLICY_URL": "https://müller.example/Über uns?a=1"}
    expected = "https://xn--mller-kva.example/%C3%9Cber%20uns?a=1"
    assert read_settings(typed).http.tdm_policy_url == expected
    for wrong in ("licence.html", "ftp://a.example", "https://u:p@a.example"):
        with pytest.raises(SettingsError, match="PHOTO_TDM_POLICY_URL: must be the URL"):
            read_settings({"PHOTO_TDM_POLICY_URL": wrong})


def test_allowed_origins_are_normalized() -> None:
    typed = """
      https://Gallery.example/   # the gallery
      http://localhost:3000, https://a.example:443; https://müller.example capacitor://localhost
    """
    assert read_settings({"PHOTO_ALLOWED_ORIGINS": typed}).http.allowed_origins == (
        "https://gallery.example",
        "http://localhost:3000",
        "https://a.example",
        "https://xn--mller-kva.example",
        "capacitor://localhost",
    )


@pytest.mark.parametrize(
    ("origin", "reason"),
    [
        ("*", "would let any web page"),
        ("https://*.example.org", "would let any web page"),
        ("null", "such as https://example.org"),
        ("localhost:3000", "such as https://example.org"),
        ("https://a.example/gallery", "must end after the host"),
    ],
)
def test_invalid_origin_is_refused(origin: str, reason: str) -> None:
    with pytest.raises(SettingsError, match=f"PHOTO_ALLOWED_ORIGINS: item 2 .*{reason}"):
        read_settings({"PHOTO_ALLOWED_ORIGINS": f"https://b.example, {origin}"})


def test_webhooks_have_delays_of_their_own() -> None:
    default = read_settings({})
    assert default.retry_delays_s("archive") == (5, 30, 120, 600)
    assert timedelta(days=3) < timedelta(seconds=sum(default.retry_delays_s("notify")))
    hasty = read_settings({"PHOTO_RETRY_DELAYS_S": "5s, 30s"})
    assert hasty.retry_delays_s("archive") == (5, 30)
    assert hasty.retry_delays_s("notify") == default.retry_delays_s("notify")
    typed = {"PHOTO_RETRY_DELAYS_S": "5s", "PHOTO_WEBHOOK_RETRY_DELAYS_S": "1 min; 2h\n1 day"}
    assert read_settings(typed).retry_delays_s("notify") == (60, 7200, 86_400)
    assert read_settings(typed).retry_delays_s("archive") == (5,)


def test_deliveries_are_remembered_for_longer_than_any_retry() -> None:
    longest = ",".join(str(86_400 - n) for n in range(10))
    delays_s = read_settings({"PHOTO_WEBHOOK_RETRY_DELAYS_S": longest}).retry_delays_s("notify")
    assert timedelta(seconds=sum(delays_s)) < REMEMBERED / 2
    with pytest.raises(SettingsError, match="PHOTO_WEBHOOK_RETRY_DELAYS_S"):
        read_settings({"PHOTO_WEBHOOK_RETRY_DELAYS_S": f"{longest},5"})
    with pytest.raises(SettingsError, match="PHOTO_WEBHOOK_RETRY_DELAYS_S"):
        read_settings({"PHOTO_WEBHOOK_RETRY_DELAYS_S": "2 days"})


def test_url_is_reloaded_from_its_file(tmp_path: Path) -> None:
    file = tmp_path / "amqp-url"
    file.write_text("amqp://photo:one@a/\n")
    settings = read_settings({"PHOTO_AMQP_URL_FILE": str(file), "PHOTO_MONGO_URL": "mongodb://a/b"})
    url = settings.broker.amqp_url
    assert (url, latest(url)) == ("amqp://photo:one@a/",) * 2
    file.write_text("AMQP://photo:two@a; b/")
    assert latest(url) == "amqp://photo:two@a,b/"
    file.write_text("")  # it is being written
    assert latest(url) == "amqp://photo:two@a,b/"
    file.unlink()
    assert latest(url) == "amqp://photo:two@a,b/"
    assert latest(settings.store.mongo_url) == "mongodb://a/b"


@pytest.mark.parametrize(
    "url",
    [
        "mysql://h/photos",
        "postgresql:///photos",
        "postgresql://u:topsecret@/photos?host=folder",
        "postgresql://u:topsecret@:5432/photos?host=/folder",
        "postgresql://u:topsecret@%2Ffolder:port/photos",
        "postgresql://u:[topsecret@/photos?host=/folder",
        "postgresql://u:topsecret@h/photos?sslmode",
        "postgresql://u:a@b:topsecret@h/photos",
        "postgresql://u:123/topsecret@h/photos",
        "postgresql://u:a topsecret@h/photos",
    ],
)
def test_unusable_search_url_is_refused_without_showing_it(url):
    with pytest.raises(SettingsError, match="PHOTO_SEARCH_URL") as refused:
        read_settings({"PHOTO_SEARCH_URL": url})
    assert "topsecret" not in refused.value.message


@pytest.mark.parametrize(
    "url",
    [
        "postgresql://u:p@/photos?host=/cloudsql/project:region:instance",
        "postgresql:///photos?host=%2Frun%2Fpostgresql&port=5433",
        f"postgresql://u:p@%2Fcloudsql%2F{'project' * 10}%3Aregion%3Ainstance/photos",
    ],
)
def test_search_url_may_name_a_socket(url):
    assert read_settings({"PHOTO_SEARCH_URL": url}).search.search_url == url


def test_search_url_may_list_hosts():
    settings = read_settings({"PHOTO_SEARCH_URL": "postgres://u:p@a, b:2/photos?sslmode=require"})
    assert settings.search.search_url == "postgres://u:p@a,b:2/photos?sslmode=require"
