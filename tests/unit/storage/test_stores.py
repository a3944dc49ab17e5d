from dataclasses import fields
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.storage.stores import Stores


async def test_all_stores_get_their_indexes_although_one_fails() -> None:
    stores = {field.name: AsyncMock() for field in fields(Stores)}
    stores["photos"].ensure_indexes.side_effect = StoreUnavailableError
    with pytest.raises(StoreUnavailableError):
        await Stores(**stores).ensure_indexes()
    for store in stores.values():
        store.ensure_indexes.assert_awaited_once()
