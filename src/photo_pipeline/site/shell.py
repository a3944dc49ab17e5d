"""Name the settings that reach a site's containers only from the operator's shell."""

from collections.abc import Iterable, Iterator

from photo_pipeline.site.adoption import OVERRIDDEN_BY_SITE_YML, is_secret_of_machine
from photo_pipeline.site.clone import DOT_ENV, SETTINGS
from photo_pipeline.site.compose_files import built_in_variables, forwarded_settings
from photo_pipeline.site.env_file import EnvFile


def shell_warnings(exported: Iterable[str]) -> Iterator[str]:
    """Yield a warning for each of the *exported* names whose value Compose would use."""
    overridden = {*EnvFile.read(SETTINGS).values, *OVERRIDDEN_BY_SITE_YML}
    effective = built_in_variables() | (forwarded_settings() - overridden)
    for name in sorted(effective.intersection(exported)):
        file = DOT_ENV if is_secret_of_machine(name) else SETTINGS
        yield (
            f"warning: the site gets {name} from this shell, so no backup has it, and `up` in "
            f"another shell drops it; move it to {file}, or unset it"
        )
