"""Describe what the operator must do between a site's restore and its publication."""

from collections.abc import Sequence
from dataclasses import dataclass
from shlex import quote
from typing import Final, Self

from photo_pipeline.site.clone import SETTINGS, SITE
from photo_pipeline.site.compose_files import CADDY, NIGHTLY, OPTIONS, option_words

_REPEAT_TAKEDOWNS: Final = "reject, hide, cover and delete again whatever you did after the backup"
_END_OF_A_TRIAL: Final = (
    "Stop here if you have only tried the restore, because this site's backups would supersede "
    "those of the live site."
)
_INDENT: Final = "\n     "


@dataclass(frozen=True, slots=True, kw_only=True)
class Platform:
    """What differs between a site in Docker and one in Kubernetes."""

    site_folder: str
    run: str  # runs a command of photo-pipeline
    publish: str
    apply_keys: str | None = None  # None if the API reads the folder itself
    reach_api: str | None = None  # None if the API has a port on the operator's machine
    own_steps: Sequence[str] = ()
    has_overlay: bool = False  # which names the photo storage, and is in no backup

    @classmethod
    def docker(cls, site_options: str) -> Self:
        options = option_words(site_options).values()
        steps = []
        if CADDY not in options:
            steps.append(f"Set up your proxy again, or add caddy to {OPTIONS} in {SETTINGS}.")
        if NIGHTLY not in options:
            steps.append(
                f"Add nightly to {OPTIONS} in {SETTINGS}, or this server makes no backups."
            )
        return cls(
            site_folder=str(SITE),
            run="./photo-pipeline",
            publish="./photo-pipeline up",
            own_steps=steps,
        )

    @classmethod
    def kubernetes(cls, namespace: str, overlay: str) -> Self:
        site = f"{overlay}/{SITE}"
        kubectl = f"kubectl -n {namespace}"
        apply = f"{kubectl} apply --server-side --force-conflicts -f -"
        return cls(
            site_folder=site,
            run=f"deploy/run-job -n {namespace}",
            publish=f"kubectl apply -k {quote(overlay)}",
            apply_keys=f"deploy/site-secrets {quote(site)} | {apply}",
            reach_api=f"{kubectl} port-forward service/api-for-commands 8000:80",
            has_overlay=True,
        )


def describe_next_steps(platform: Platform, *, lost_storage: bool, lost_archive: bool) -> str:
    steps = [
        _revoke_keys(platform),
        _repeat_takedowns(platform, lost_storage=lost_storage),
        *platform.own_steps,
        _END_OF_A_TRIAL,
        f"Publish the site with: {platform.publish}",
        f"Back it up with: {platform.run} backup",
    ]
    if lost_archive:
        steps.append(f"Refill the lost archive with: {platform.run} archive --missing")
    numbered = (f"  {number}. {step}" for number, step in enumerate(steps, start=1))
    heading = "\nThe site starts without visitors, and makes no backups. Next:"
    return "\n".join([heading, *numbered, ""])


def _revoke_keys(platform: Platform) -> str:
    keys = f"{platform.site_folder}/keys"
    lines = [f"Delete the keys from {keys} that you have revoked since the backup."]
    if platform.apply_keys:
        lines.append(f"Apply them, and wait two minutes: {platform.apply_keys}")
    return _INDENT.join(lines)


def _repeat_takedowns(platform: Platform, *, lost_storage: bool) -> str:
    if lost_storage:
        lines = [f"Ban, {_REPEAT_TAKEDOWNS}."]
    else:  # an earlier attempt may have refilled a lost storage
        lines = [f"Unless the photo storage has survived, ban, {_REPEAT_TAKEDOWNS}."]
    lines.append(f"Use the API, the web UI, or commands such as: {platform.run} hide id=ID")
    if platform.reach_api:
        lines.append(f"Reach the API with: {platform.reach_api}")
    return _INDENT.join(lines)
