"""Files that state a licence."""

from collections.abc import Mapping

from PIL import Image

from photo_pipeline.imaging.metadata.xmp_packet import make_xmp
from support.pictures import save

CC_BY = "https://creativecommons.org/licenses/by/4.0/"
OWN = "https://example.org/licence"
LICENSED = {"licence": CC_BY, "web_statement": CC_BY, "usage_terms": "CC BY 4.0"}
RESERVED = {"usage_terms": "All rights reserved"}
STAYING = {
    "copyright": "Ada Lovelace",
    "licensor_url": "https://creativecommons.org/publicdomain/mark/1.0/",  # passes the check `url`
    "data_mining": "prohibited",
}
"""Another licence replaces none of these texts."""


def licensed_jpeg(texts: Mapping[str, str] = LICENSED, size: tuple[int, int] = (200, 100)) -> bytes:
    return save(Image.new("RGB", size, "teal"), "JPEG", xmp=make_xmp({**STAYING, **texts}))


def licence_texts(texts: Mapping[str, str]) -> dict[str, str]:
    return {name: text for name, text in texts.items() if name in LICENSED}
