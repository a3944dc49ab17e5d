"""The ``photo-pipeline known`` commands, which manage the blocklist."""

from pathlib import Path
from typing import Annotated

from cyclopts import App, Parameter, validators

from photo_pipeline.cli.arguments import Json, Url
from photo_pipeline.cli.environment import run_async, service

known = App(name="known", help="List, add or remove the pictures on the blocklist.")

_Files = Annotated[
    Path, Parameter(name="FILE", help="A picture, or a text file of picture hashes.")
]
_Ids = Annotated[str, Parameter(name="ID", help="Id of an entry; `photo-pipeline known` lists it.")]


@known.default
def known_list(
    *,
    label: str | None = None,
    limit: Annotated[int, Parameter(validator=validators.Number(gte=1, lte=100_000))] = 50,
    url: Url = None,
    json: Json = False,
) -> int:
    """List the pictures on the blocklist, newest first.

    Parameters
    ----------
    label
        Only the pictures with this label.
    limit
        Number of pictures to list.
    """
    from photo_pipeline.cli.remote.blocklist.commands import list_known

    return run_async(list_known(**service(url), label=label, limit=limit, as_json=json))


@known.command(name="add")
def known_add(*files: _Files, label: str, url: Url = None, json: Json = False) -> int:
    """Add pictures to the blocklist: matching uploads are held.

    A picture is decoded on this machine, in a sandbox, and only its hashes are sent.

    Parameters
    ----------
    label
        Label that moderators see, such as spam, or the name of the list.

    Notes
    -----
    The sandbox has no network and no files, so a dangerous or illegal picture is neither uploaded
    nor decoded anywhere else. The sandbox needs Linux. On other systems, add such a picture by its
    SHA-256.

    A list is a text file or a table with one picture per line: the SHA-256 of the file, the
    `dct_hash` from a status document (16 hexadecimal digits), or both. Other columns, a title, a
    header, blank lines and lines that begin with `#` are ignored, so the output of `sha256sum`
    works too. If a line has no hash, nothing is added, and the error names the line. A list, but
    not a picture, can come from a pipe such as `/dev/stdin`.

    Hashes of nearly blank pictures are skipped. MD5, PhotoDNA and PDQ hashes are not supported. A
    PDQ hash looks like a SHA-256 but never matches, so the command says what it took the values
    for, and warns if the list names such a kind. Adding a list again changes only its label. Adding
    100,000 lines takes about 20 seconds.
    """
    from photo_pipeline.cli.remote.blocklist.commands import add_known
    from photo_pipeline.runtime.log import set_up_logging
    from photo_pipeline.runtime.settings import ProcessSettings

    set_up_logging(ProcessSettings(log_level="warning"))  # the sandbox writes log messages
    return run_async(add_known(files, **service(url), label=label, as_json=json))


@known.command(name="remove")
def known_remove(*ids: _Ids, label: str | None = None, url: Url = None) -> int:
    """Remove pictures from the blocklist.

    Parameters
    ----------
    label
        Remove all pictures with this label instead.
    """
    from photo_pipeline.cli.remote.blocklist.commands import remove_known

    return run_async(remove_known(ids, **service(url), label=label))
