"""Load the operator's certificate, if one is configured."""

from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Final

import structlog

from photo_pipeline.errors import SettingsError
from photo_pipeline.imaging.content_credentials.manifest import Certificate

log = structlog.get_logger()

EXPIRY_WARNING: Final = timedelta(days=30)  # enough time to obtain a new certificate


def open_signer(chain_file: Path | None, key_file: Path | None) -> Certificate | None:
    """Return the signer with the certificate and key in these files; None if they are not set.

    Logs a warning if the certificate expires soon. Raises SettingsError if it cannot sign.
    """
    if chain_file is None or key_file is None:
        return None
    try:
        from photo_pipeline.imaging.content_credentials.certificate import read_certificate  # noqa: PLC0415
    except ImportError as error:
        raise SettingsError(
            "PHOTO_C2PA_KEY_FILE needs the extra credentials: "
            "pip install '.[credentials]' in the clone"
        ) from error
    signer = read_certificate(chain_file, key_file)
    if signer.expires - datetime.now(UTC) < EXPIRY_WARNING:
        log.warning("credentials.expiring", expires=signer.expires.isoformat())
    return signer
