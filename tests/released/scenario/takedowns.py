"""Let owners, an API key and jobs hide and delete photos in every way."""

from released.pictures import sample
from released.scenario.library import PERSON, Photos
from support.owners import Caller

OF_LENA = (
    *("hidden_by_owner", "hidden_by_key", "hidden_by_job", "hidden_again", "published_by_job"),
    *("trashed_by_owner", "trashed_by_key", "trashed_by_job", "emptied"),
    *("trashed_by_owner_and_key", "trashed_by_owner_and_job", "trashed_by_job_and_key"),
    *("trashed_by_two_jobs", "hidden_in_trash", "reported_in_trash", "restricted_in_trash"),
    "rejected_in_trash",
)
"""The photos that their owner, an API key and jobs hide or delete."""
OF_NORA = ("claim_undone", "claimed_by_job", "claimed_by_job_and_owner", "claimed_by_job_and_key")
"""The photos that remember who wants them hidden."""
PRIVATE = {"private": True}


async def hide_and_delete(photos: Photos) -> str:
    """Hide and delete the photos OF_LENA and some others, and return Lena's token."""
    cat = sample("cat-small.jpg")
    for name in OF_LENA:
        await photos.add(name, cat, owner="lena")
    await photos.add("draft", cat, owner="lena", private="true")
    await photos.add("trashed", cat, folder="pets", caption="Kitty")
    await photos.add("restored", cat)
    await photos.add("deleted", cat)
    await photos.finish(*OF_LENA, "draft", "trashed", "restored", "deleted")

    owner = await photos.api.token("lena", scopes=["read", "edit"])
    await _hide(photos, owner)
    await _use_trash(photos, owner)
    await _change_in_trash(photos)
    await photos.remove("/photos/{deleted}?erase=true")
    return owner.secret


async def leave_claims(photos: Photos) -> str:
    """Let two jobs, the owner and a key hide photos; undo one job, and return the other's id."""
    for name in OF_NORA:
        await photos.add(name, sample("cat-small.jpg"), owner="nora")
    await photos.finish(*OF_NORA)

    mistake = await photos.run_job_on("hide", {"owner": "nora"})
    claimed = [name for name in OF_NORA if name != "claim_undone"]
    job = await photos.run_job("hide", *claimed)
    await photos.run_job("hide", *claimed)  # a repetition
    owner = await photos.api.token("nora")
    await owner.json(photos.path("claimed_by_job_and_owner"), "PATCH", json=PRIVATE)
    await photos.change("claimed_by_job_and_key", **PRIVATE)
    undo = await photos.run_job_on("unhide", {"hidden_by_job": mistake["id"]})
    assert undo["kept"] == len(claimed)
    return job["id"]


async def _hide(photos: Photos, owner: Caller) -> None:
    """Let the owner, an API key and a job hide photos, and let a job publish one again."""
    for name in ("hidden_by_owner", "hidden_again"):
        await owner.json(photos.path(name), "PATCH", json=PRIVATE)
    await photos.change("hidden_by_key", **PRIVATE)
    await photos.run_job("hide", "hidden_by_job", "hidden_again", "published_by_job")
    await photos.run_job("unhide", "published_by_job")


async def _use_trash(photos: Photos, owner: Caller) -> None:
    """Let the owner, an API key and jobs delete photos, some twice. Restore one and remove one."""
    for name in ("trashed_by_owner", "trashed_by_owner_and_key", "trashed_by_owner_and_job"):
        await _delete(owner, photos.path(name))
    by_job = ("job", "owner_and_job", "job_and_key", "two_jobs")
    await photos.run_job("delete", *(f"trashed_by_{who}" for who in by_job))
    await photos.run_job("delete", "trashed_by_two_jobs")
    for name in ("trashed_by_key", "trashed_by_owner_and_key", "trashed_by_job_and_key"):
        await _delete(photos.api, photos.path(name))
    for name in ("trashed", "restored", "emptied", "own_text_in_trash"):
        await _delete(photos.api, photos.path(name))
    await photos.run_job("restore", "restored")
    await photos.run_job("empty_trash", "emptied")


async def _change_in_trash(photos: Photos) -> None:
    """Delete four photos; then hide, report, restrict and reject one each."""
    for change in ("hidden", "reported", "restricted", "rejected"):
        await _delete(photos.api, photos.path(f"{change}_in_trash"))
    await photos.run_job("hide", "hidden_in_trash")
    await photos.report("reported_in_trash", reason="This is my cat", hold=True)
    await photos.run_job("reprocess", "restricted_in_trash", to="signed")
    await photos.judge("rejected_in_trash", "reject", **PERSON)


async def _delete(caller: Caller, path: str) -> None:
    async with caller.request("DELETE", path) as response:
        assert (await response.json())["restorable_until"]
