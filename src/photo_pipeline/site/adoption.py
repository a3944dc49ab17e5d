"""Move the settings in .env into settings.env, without changing what any container gets.

A site may have settings in both files. This one mechanism adopts such a site, the
copy of .env in its backup, and whatever a script adds to .env later.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from photo_pipeline.errors import SettingsError
from photo_pipeline.site.clone import SETTINGS, DotEnv, note
from photo_pipeline.site.compose_files import (
    BASE,
    BUCKET,
    COMPOSE_FILE,
    PGVECTOR,
    REPLICAS,
    SERVERS,
    SERVERS_ADDRESS,
    SITE_FILE,
    SMALL,
    VARNISH,
    WORKER,
    built_in_variables,
    chosen_files,
    forwarded_settings,
    has_bucket,
    listed_files,
    override_files,
    set_options,
    variables_of,
)
from photo_pipeline.site.derivation import CONCURRENCY, PURGE_URLS, memory_limits
from photo_pipeline.site.env_file import EnvFile, EnvLine

_DEFAULT_REPLICAS: Final = "3"  # of resize, in compose.yml
_GUARD: Final = "PHOTO_API_KEYS_FILE"
OVERRIDDEN_BY_SITE_YML: Final = ("PHOTO_API_KEYS", _GUARD, "PHOTO_OPEN_TO_EVERYBODY")


def adopt(env: DotEnv, settings: EnvFile) -> None:
    """Change both files in memory. Afterwards, ``env.derived`` describes the site as it runs.

    Repeating this with the old .env and the new settings gives the same result, so the caller must
    save the settings first.
    """
    files = listed_files(env.get(COMPOSE_FILE))
    is_first = not env.derived.lines and SITE_FILE in files
    has_new_files = COMPOSE_FILE in env.own
    if any("$" in file for file in files):
        raise SettingsError(f".env: {COMPOSE_FILE} has a variable; replace it with its files")
    if is_first:
        _disable_ineffective(settings, env.own)
    _move_lines(env, settings, files)
    if WORKER not in files:
        if has_new_files:
            _translate_files(settings, files, keeps_options=is_first)
        elif not files and override_files():
            set_options(settings, chosen_files(settings) + override_files())
    if is_first:
        _keep_memory_limits(settings)
        if CONCURRENCY in settings:
            env.derived.put(settings.assignments[CONCURRENCY])


def is_secret_of_machine(name: str) -> bool:
    """Return whether *name* stays in .env, and so out of the backup."""
    return name.endswith(("PASSWORD", "API_KEY"))


def _is_read_only_by_compose(name: str) -> bool:
    """Return whether, for a variable of our Compose files, only its value in .env counts."""
    return not name.startswith("PHOTO_") or name.startswith("PHOTO_C2PA_")


def _disable_ineffective(settings: EnvFile, own: EnvFile) -> None:
    """Comment out the lines that Compose has ignored so far, and would now follow."""
    for name in sorted(built_in_variables() & settings.values.keys()):
        if _is_read_only_by_compose(name) and name not in own:
            settings.comment_out(name)
            note(f"{name} had no effect in {SETTINGS}; uncomment it there to use it")


def _move_lines(env: DotEnv, settings: EnvFile, files: Sequence[str]) -> None:
    built_in = built_in_variables()
    of_compose = built_in | variables_of(files) | {COMPOSE_FILE}
    known = of_compose | forwarded_settings()
    overriding = _pipeline_env(env).values | settings.values
    for name, line in env.own.assignments.items():
        if is_secret_of_machine(name):
            continue
        if name not in known:
            if name.startswith("PHOTO_"):
                note(f"warning: {name} has no effect in .env; move it to {SETTINGS}, or delete it")
            continue
        is_overridden = name in overriding and not (
            name in built_in and _is_read_only_by_compose(name)
        )
        if is_overridden and name in of_compose - built_in and settings.get(name) != line.value:
            continue  # an own Compose file needs this value, and the roles need the other one
        env.own.remove(name)
        if name in of_compose or name == _GUARD:
            env.derived.put(line)
        if name == COMPOSE_FILE or name in OVERRIDDEN_BY_SITE_YML:
            continue
        if name == PURGE_URLS and is_overridden and VARNISH in files:  # varnish.yml joins both
            urls = dict.fromkeys(f"{line.value} {overriding[name]}".split())
            settings.set(name, " ".join(urls))
        elif is_overridden or _is_unused(name, files):
            note(f"removed {name} from .env, where it had no effect")
        else:
            settings.put(line)
            note(f"moved {name} from .env to {SETTINGS}")
    env.own.lines = [line for line in env.own.lines if not _explains_guard(line)]


def _explains_guard(line: EnvLine) -> bool:
    return line.text.startswith("# Only site.yml mounts this file")


def _pipeline_env(env: DotEnv) -> EnvFile:
    """Return the file that overrides .env, and that settings.env overrides."""
    if forwarded_settings().isdisjoint(env.own.values.keys() - {"S3_PASSWORD"}):
        return EnvFile()  # it has nothing to override
    name = env.get("PIPELINE_ENV_FILE") or "pipeline.env"
    if name.startswith(("/", "../", "~", "$")):
        raise SettingsError(
            f"this command cannot read {name}, because it is outside the clone; move its lines "
            f"into {SETTINGS}, and remove PIPELINE_ENV_FILE"
        )
    return EnvFile.read(Path(name))


def _is_unused(name: str, files: Sequence[str]) -> bool:
    """Return whether *name* does nothing with *files*, but would choose other files or limits."""
    if not files:
        return False
    if name in REPLICAS:
        return SMALL in files
    if name == CONCURRENCY:
        return SMALL not in files
    if name == SERVERS_ADDRESS:
        return SERVERS not in files and WORKER not in files
    return False


def _translate_files(settings: EnvFile, files: Sequence[str], *, keeps_options: bool) -> None:
    """Make *settings* imply *files*. With *keeps_options*, SITE_OPTIONS keeps what it names."""
    for name in (*REPLICAS, SERVERS_ADDRESS):
        if _is_unused(name, files):
            settings.comment_out(name)
    if SMALL not in files and PGVECTOR not in files and not any(map(settings.get, REPLICAS)):
        settings.set(REPLICAS[0], _DEFAULT_REPLICAS, comment="Each role has its own containers.")
    implied = {BASE, SMALL, SERVERS}
    if has_bucket(settings):
        implied.add(BUCKET)
    options = [file for file in files if file not in implied]
    if options[:1] == [SITE_FILE]:  # otherwise it must keep its place behind an own file
        del options[0]
    if keeps_options:
        options += chosen_files(settings)
    set_options(settings, options)


def _keep_memory_limits(settings: EnvFile) -> None:
    """Keep each limit as it is, and state it only if it does not follow from the settings."""
    defaults = memory_limits(EnvFile())
    for name, implied in memory_limits(settings).items():
        current = settings.get(name) or defaults[name]
        if current == implied:
            settings.remove(name)
        else:
            settings.set(name, current, comment=f"Without this line, the limit would be {implied}.")
