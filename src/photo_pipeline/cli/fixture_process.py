"""The entry point of the pytest fixture's service: see ``testing/launcher.py``."""

from dataclasses import replace

from photo_pipeline.cli import report_errors
from photo_pipeline.cli.environment import check_start, run_service, set_up
from photo_pipeline.roles import expand_roles, run_until_signal
from photo_pipeline.roles.resources import installed_subscribers


def main() -> int:
    """Run all roles like ``--role all``, but as a trial, although the API has keys."""
    settings = replace(set_up(), is_fixture=True)
    roles = expand_roles("all", installed_subscribers(settings.broker))
    check_start(roles, settings)
    run_service(run_until_signal(roles, settings))
    return 0


if __name__ == "__main__":
    raise SystemExit(report_errors(main))
