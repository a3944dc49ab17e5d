"""Scripted lives of photos in the feed."""

from lifecycle.feed_checks import SEARCHES
from lifecycle.machine import PhotoLife
from lifecycle.model import BACK_END, LICENCES


def check_all_searches(life: PhotoLife) -> None:
    for _ in SEARCHES:
        life.check.public_list()


def test_published_draft_keeps_its_time_through_takedowns_and_a_restore(life: PhotoLife) -> None:
    life.upload(owner=0, with_token=True, preset="public", private=True)
    life.back_up(delete=True)
    life.publish(number=0, caller="owner")
    url = f"/status/{life.pick(2).id}"
    published_at = life.service.call(BACK_END, "GET", url)["published_at"]
    life.hide(number=2, caller="owner")
    life.publish(number=0, caller="owner")
    life.delete(number=2, caller="owner")
    life.undelete(number=0, caller="owner")
    life.restore()
    assert life.service.call(BACK_END, "GET", url)["published_at"] == published_at


def test_feed_is_searched_by_the_current_licence_and_orientation(life: PhotoLife) -> None:
    life.choose_licence(number=0, caller="owner", licence=LICENCES[0])
    life.choose_licence(number=1, caller=BACK_END, licence=LICENCES[1])
    life.edit(number=0, caller="owner", edit="left half")
    check_all_searches(life)
    life.reprocess(number=1, preset="bare")
    life.edit(number=0, caller="owner", edit="top half")
    life.choose_licence(number=0, caller="owner", licence=None)
    check_all_searches(life)
