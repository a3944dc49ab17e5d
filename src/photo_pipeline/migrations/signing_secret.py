"""Import the file in which data folders of releases up to 0.11.0 have their signing secret."""

from pathlib import Path
from typing import Final

from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.installation.signing_secret import import_secrets

FILE_NAME: Final = "signing-secret"


async def import_signing_secret(data: Path, mongo_url: str) -> None:
    """Make the secret of the folder *data* the stored secret, so that its URLs keep working.

    The file stays, because a back end that signs URLs may read it. Raises SettingsError.
    """
    file = data / FILE_NAME
    if not file.exists():
        return
    try:
        access = read_settings({"PHOTO_SIGNING_SECRETS_FILE": str(file)}).access
    except SettingsError as error:
        raise SettingsError(f"{file}: {error}") from None
    if secrets := [each.get_secret_value() for each in access.signing_secrets]:
        async with open_database(mongo_url) as database:
            await import_secrets(database, secrets)
