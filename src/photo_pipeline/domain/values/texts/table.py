"""The table of texts, from which ``fields.py``, the API's requests and ``imaging`` derive theirs.

A text is in the ``details`` of the status document, and a deletion erases it. Only a *group* puts
it into pictures, and only the trait PUBLIC shows it to visitors.
"""

from enum import Flag, auto
from typing import Final, NamedTuple

from photo_pipeline.domain.values.texts.groups import Group


class Trait(Flag):
    """What the service does with a text."""

    NONE = 0
    EDITABLE = auto()  # the upload form and both PATCH requests take it, also from end users
    FIXABLE = auto()  # a token or an upload URL can fix it
    SEARCHED = auto()  # `q` finds its words
    PUBLIC = auto()  # visitors get it, if `VisitorPhoto` has the field
    URL = auto()  # it must be an http or https URL
    PLACE = auto()  # it says where the photo was taken, so a replacement does not inherit it
    TOP_LEVEL = auto()  # `Photo`, its views and the search keys declare a field for it
    INTERNAL = auto()  # the status document does not show it as a text


class Text(NamedTuple):
    """A text of a photo."""

    name: str
    traits: Trait = Trait.NONE
    xmp: str = ""
    """Its XMP property, followed by the type unless that is plain text; see ``xmp_packet.py``."""
    iptc: int | None = None  # the number of its dataset
    group: Group | None = None  # pictures have the text if their preset keeps this group
    description: str = ""  # for the API's requests

    @property
    def xmp_property(self) -> str:
        return self.xmp.partition(" ")[0]

    @property
    def xmp_type(self) -> str:
        return self.xmp.partition(" ")[2]


_MAIN: Final = Trait.TOP_LEVEL | Trait.EDITABLE | Trait.PUBLIC
_WORDS: Final = _MAIN | Trait.SEARCHED
_PLACE: Final = Trait.PLACE | Trait.SEARCHED
_RIGHTS: Final = Trait.EDITABLE | Trait.FIXABLE | Trait.PUBLIC

TEXTS: Final = (
    Text("alt_text", _WORDS, "Iptc4xmpCore:AltTextAccessibility Alt", None, Group.ALT_TEXT,
         "Text for screen readers."),
    Text("title", _WORDS, "dc:title Alt", 5, Group.TITLE, "A short name."),
    Text("headline", _WORDS, "photoshop:Headline", 105, Group.CAPTION, "A summary in one line."),
    Text("caption", _WORDS, "dc:description Alt", 120, Group.CAPTION, "What the photo shows."),
    Text("keywords", _WORDS, "dc:subject Bag", 25, Group.KEYWORDS),
    Text("location", _PLACE, "Iptc4xmpCore:Location", 92),
    Text("city", _PLACE, "photoshop:City", 90),
    Text("state", _PLACE, "photoshop:State", 95),
    Text("country", _PLACE, "photoshop:Country", 101),
    Text("event", Trait.SEARCHED, "Iptc4xmpExt:Event Alt"),
    Text("people", Trait.SEARCHED, "Iptc4xmpExt:PersonInImage Bag"),
    Text("job_id", Trait.SEARCHED, "photoshop:TransmissionReference", 103),
    Text("identifier", Trait.SEARCHED, "dc:identifier"),
    Text("source", Trait.SEARCHED, "photoshop:Source", 115),
    Text("creator", _WORDS | _RIGHTS, "dc:creator Seq", 80, Group.CREATOR, "The photographer."),
    Text("copyright", _MAIN | _RIGHTS, "dc:rights Alt", 116, Group.COPYRIGHT,
         "The copyright notice."),
    Text("credit", _RIGHTS | Trait.SEARCHED, "photoshop:Credit", 110, Group.CREATOR,
         "The credit line, shown in `details`."),
    Text("keyword_paths", Trait.SEARCHED),
    Text("usage_terms", _RIGHTS, "xmpRights:UsageTerms Alt", None, Group.LICENCE,
         "How the photo may be used, shown in `details`."),
    Text("web_statement", Trait.URL, "xmpRights:WebStatement", group=Group.LICENCE),
    Text("licence", _RIGHTS | Trait.URL, "cc:license Resource", None, Group.LICENCE,
         "The URL of the licence, shown in `details`. It or `usage_terms` replaces the file's "
         "licence, web statement and usage terms together."),
    Text("licensor_url", Trait.URL, "plus:LicensorURL Licensor", group=Group.LICENCE),
    Text("data_mining", Trait.TOP_LEVEL, "plus:DataMining", group=Group.LICENCE),
    Text("constraints", Trait.INTERNAL, "plus:OtherConstraints Alt", group=Group.LICENCE),
    Text("digital_source_type", Trait.INTERNAL, "Iptc4xmpExt:DigitalSourceType", None,
         Group.ORIGIN),
    Text("ai_system", Trait.INTERNAL, "Iptc4xmpExt:AISystemUsed", group=Group.ORIGIN),
    Text("ai_system_version", Trait.INTERNAL, "Iptc4xmpExt:AISystemVersionUsed", None,
         Group.ORIGIN),
    Text("taken_at", _MAIN, group=Group.CAPTURE_TIME,
         description="Local time, such as `2019-07-14` or `2019-07-14T00:30:00+13:00`."),
)  # fmt: skip
"""The order of the rows is also that of the XMP in pictures, and of the search keys."""


def names_with(traits: Trait, *, without: Trait = Trait.NONE) -> tuple[str, ...]:
    """Return the names of the texts that have all *traits*, and none of *without*."""
    return tuple(text.name for text in TEXTS if traits in text.traits and not without & text.traits)
