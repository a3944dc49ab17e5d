"""Which ``Host`` headers name the API, and which may be those of a web page (DNS rebinding)."""

import pytest

from photo_pipeline.api.http.host_names import own_host_names
from photo_pipeline.runtime.settings import read_settings

SETTINGS = read_settings(
    {
        "PHOTO_HTTP_HOST": "127.0.0.1, photos.internal.example",
        "PHOTO_PUBLIC_URL": "https://Photos.example/api",
        "PHOTO_ALLOWED_ORIGINS": "http://gallery.example:3000",
    }
)


@pytest.mark.parametrize(
    ("host", "own", "own_in_local_network"),
    [
        ("localhost:8000", True, True),
        ("LocalHost.", True, True),
        ("photos.localhost:8000", True, True),
        ("127.0.0.1:8000", True, True),
        ("[::1]:8000", True, True),
        ("10.42.0.17:9000", True, True),  # a probe of Kubernetes
        ("", True, True),  # a load balancer that speaks HTTP/1.0
        ("photos.example", True, True),
        ("PHOTOS.example:443", True, True),
        ("gallery.example", True, True),
        ("photos.internal.example:8000", True, True),
        ("api:8000", False, True),  # a service in Compose
        ("nas.local", False, True),
        ("host.docker.internal:8000", False, True),  # from a container to the API on its machine
        ("rebinding.example:8000", False, False),
        ("127.0.0.1.rebinding.example", False, False),
        ("localhost.rebinding.example", False, False),
        ("photos.example.rebinding.example", False, False),
        ("[::1", False, False),
    ],
)
def test_only_names_safe_from_rebinding_are_accepted(
    host: str, own: bool, own_in_local_network: bool
) -> None:
    assert own_host_names(SETTINGS.http, local=False).include(host) is own
    assert own_host_names(SETTINGS.http, local=True).include(host) is own_in_local_network
