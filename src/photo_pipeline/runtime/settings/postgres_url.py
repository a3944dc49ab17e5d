"""Read those parts of a PostgreSQL URL that other URLs do not have."""

from urllib.parse import parse_qsl, unquote, urlsplit


def url_parameter(url: str, name: str) -> str:
    """Return the value of the parameter *name*, or an empty string."""
    return dict(parse_qsl(urlsplit(url).query)).get(name, "")


def socket_folder(url: str) -> str | None:
    """Return the folder of the Unix socket that *url* names, or None for a TCP host.

    The folder is either the percent-encoded host, or the parameter ``host`` of a URL without one.
    """
    _, _, host_and_port = urlsplit(url).netloc.rpartition("@")
    host, _, port = host_and_port.partition(":")
    folder = unquote(host) if host_and_port else url_parameter(url, "host")
    has_valid_port = not port or port.isdecimal()
    return folder if folder.startswith("/") and has_valid_port else None
