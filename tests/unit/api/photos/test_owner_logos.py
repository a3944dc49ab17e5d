"""The API accepts exactly the logos that a worker can draw."""

from base64 import b64encode

import pytest
from PIL import Image
from pydantic import ValidationError

from photo_pipeline.api.endpoints.owners import OwnerBody
from photo_pipeline.imaging.watermark.logo import read_logo
from support.pictures import save


def logo(width, height):
    return b64encode(save(Image.new("1", (width, height)), "PNG")).decode()


@pytest.mark.slow
def test_largest_logo_is_accepted_and_can_be_drawn():
    assert OwnerBody(logo=logo(2048, 2048)).logo
    assert read_logo(logo(2048, 2048))


def test_larger_logo_is_refused():
    with pytest.raises(ValidationError, match=r"is too large; scale it down\. .* 2049 x 2048"):
        OwnerBody(logo=logo(2049, 2048))
