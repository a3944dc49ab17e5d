"""A deletion swallows no event that an outage has delayed."""

from unittest.mock import patch

import pytest

from photo_pipeline.errors import BrokerUnavailableError
from support.fakes.site import WITH_TRASH, WITHOUT_TRASH, FakeSite, fake_site  # noqa: F401

pytestmark = pytest.mark.mongodb


@pytest.mark.parametrize("site", [WITH_TRASH, WITHOUT_TRASH], indirect=True)
async def test_delayed_rejection_is_published_before_the_deletion(site: FakeSite) -> None:
    publisher = site.world.publisher
    await site.report()
    publisher.outcomes.clear()
    with patch.object(publisher, "outcome", side_effect=BrokerUnavailableError("partition")):
        await site.review(verdict="reject")

    await site.delete(site.owner)

    rejection, deletion = publisher.outcomes
    assert (rejection.type, deletion.type) == ("photo.rejected", "photo.deleted")
    assert (len(rejection.reports), rejection.photo.public) == (1, False)
