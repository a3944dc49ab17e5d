"""Write the next .env of a site, which the script checks and then puts in force."""

from photo_pipeline.site.adoption import adopt
from photo_pipeline.site.clone import (
    COPY_OF_DOT_ENV,
    NEXT_DOT_ENV,
    SETTINGS,
    UNFINISHED,
    DotEnv,
    note,
)
from photo_pipeline.site.compose_files import (
    COMPOSE_FILE,
    WORKER,
    files_for,
    listed_files,
)
from photo_pipeline.site.derivation import BUILD_ARGUMENTS, derived_lines
from photo_pipeline.site.env_file import EnvFile
from photo_pipeline.site.keys import ensure_console_key
from photo_pipeline.site.refusals import refuse_mistakes


def prepare() -> None:
    """Adopt what .env has gained, and write the file that follows from the settings."""
    env = DotEnv.read()
    settings = EnvFile.read(SETTINGS)
    adopt(env, settings)
    running_files = listed_files(env.get(COMPOSE_FILE))
    if WORKER in running_files:
        files = running_files
    else:
        files = files_for(settings)
        refuse_mistakes(settings, files, env)
        ensure_console_key(env)
    following = DotEnv(env.own, derived_lines(settings, files, env.own))
    if any(following.get(name) != env.get(name) for name in BUILD_ARGUMENTS):
        UNFINISHED.mkdir(exist_ok=True)
        (UNFINISHED / "build").touch()
    if not running_files:  # a bare `docker compose` must never start a new site without its keys
        env = following
    settings.save(SETTINGS)
    env.save()
    COPY_OF_DOT_ENV.unlink(missing_ok=True)  # a restore would adopt its lines again
    following.save(NEXT_DOT_ENV)
    for file in running_files:
        if file not in files:
            note(f"the settings no longer choose {file}")
