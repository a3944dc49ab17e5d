"""Read the facts of the ``detect`` stage. ``views/detection.py`` describes them for clients.

*Facts* are the JSON results that a stage stores. A *view* is a picture that the file can show, such
as a frame of an animation.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal, NotRequired, TypedDict, cast

from photo_pipeline.domain.values.stage import Box

# Each of these names a detector and its fact.
UNSAFE: Final = "unsafe"
RULES: Final = "rules"
CODES: Final = "codes"
TEXT: Final = "text"
PLATES: Final = "plates"

NOT_WANTED: Final = "not wanted"
"""The reason in the report of a detector that the preset leaves out."""

DOUBTFUL_FACES: Final = "doubtful_faces"
SUBJECT: Final = "subject"
FINGERPRINTS: Final = "fingerprints"
MAIN_VIEW: Final = "main"  # the ordinary picture, among the picture fingerprints
PAGES: Final = "pages"  # further pictures of the file, among the unchecked parts
FLAGS: Final = "flags"
FLAGGED_LINES: Final = "flagged_lines"
EXTRA_TAGS_MISSING: Final = "extra_tags_missing"

ReportName = Literal["labels", "faces", "unsafe", "objects", "tags", "codes", "rules", "text"]


class ScoredName(TypedDict):
    """A tag, label, group or rule. Only a tag can be a ``detail``; only a rule has a ``point``."""

    name: str
    score: float
    detail: NotRequired[bool]
    point: NotRequired[Mapping[str, float]]


class CodeFact(TypedDict):
    """A QR code or barcode."""

    format: str
    text: str
    box: Sequence[float]


class TextFact(TypedDict):
    """A line of text, with the names of the flags that it raises."""

    text: str
    score: float
    box: Sequence[float]
    flags: NotRequired[Sequence[str]]
    view: NotRequired[str]


class FlaggedLineFact(TypedDict):
    """A flagged line without its text, which a preset that blurs does not store."""

    box: Sequence[float]
    flags: Sequence[str]
    view: NotRequired[str]


class UnsafeFact(TypedDict):
    """The unsafe score of the worst view; the ordinary picture has no ``view``."""

    score: float
    band: Literal["ok", "review", "block"]
    view: NotRequired[str]


class ViewFact(TypedDict):
    """Another picture that the file can show."""

    name: str
    dct_hash: str


@dataclass(frozen=True, slots=True)
class ReportFacts:
    """What a detector has reported about its own run."""

    stored: Mapping[str, Any]

    @property
    def has_run(self) -> bool:
        return self.stored.get("status") == "run"

    @property
    def reason(self) -> str | None:
        """Why the detector did not run, or failed."""
        return self.stored.get("reason")

    @property
    def model_sha256(self) -> str | None:
        return self.stored.get("model_sha256")

    @property
    def thresholds(self) -> Mapping[str, float]:
        return self.stored.get("thresholds") or {}


@dataclass(frozen=True, slots=True)
class DetectFacts:
    """What detection has found. A list is also empty if its detector has not run."""

    stored: Mapping[str, Any]

    def __bool__(self) -> bool:
        return bool(self.stored)

    @property
    def reports(self) -> Mapping[str, ReportFacts]:
        return {name: ReportFacts(each) for name, each in self.stored.get("detectors", {}).items()}

    def report(self, detector: ReportName) -> ReportFacts:
        return ReportFacts(self.stored.get("detectors", {}).get(detector, {}))

    @property
    def is_tagged(self) -> bool:
        """Whether the detector ``tags`` has a result, even an empty one."""
        return "tags" in self.stored

    @property
    def tags(self) -> Sequence[ScoredName]:
        return self.stored.get("tags") or ()

    @property
    def main_tags(self) -> Sequence[ScoredName]:
        """The tags without the details, which name genres and things beside the subject."""
        return [tag for tag in self.tags if not tag.get("detail")]

    @property
    def predates_genres(self) -> bool:
        """Whether the tags are from a version of the detector that found no genres or subject."""
        return self.report("tags").stored.get("version") in (1, 2, 3)

    @property
    def lacks_extra_tags(self) -> bool:
        """Whether the preset's ``extra_tags`` could not be checked."""
        return EXTRA_TAGS_MISSING in self.stored

    @property
    def labels(self) -> Sequence[ScoredName]:
        return self.stored.get("labels") or ()

    @property
    def groups(self) -> Sequence[ScoredName]:
        return self.stored.get("groups") or ()

    @property
    def object_names(self) -> Sequence[str]:
        return [each["label"] for each in self.stored.get("objects", ())]

    @property
    def colour_names(self) -> Sequence[str]:
        return [each["name"] for each in self.stored.get("colours", ())]

    @property
    def face_boxes(self) -> tuple[Box, ...]:
        return tuple(tuple(face["box"]) for face in self.stored.get("faces", ()))

    @property
    def doubtful_faces(self) -> tuple[Box, ...]:
        """The boxes of profiles, pets and the like, which crops follow if there is no face."""
        return tuple(tuple(box) for box in self.stored.get(DOUBTFUL_FACES, ()))

    @property
    def subject(self) -> Mapping[str, Any] | None:
        """Where the subject is, as a stored ``SaliencyProfile``. Stored photos may lack it."""
        return self.stored.get(SUBJECT)

    @property
    def face_count(self) -> int | None:
        """The number of faces, or None if the detector has not run."""
        faces = self.stored.get("faces")
        return None if faces is None else len(faces)

    @property
    def unsafe(self) -> UnsafeFact | None:
        """The unsafe score, or None unless the detector has checked every view."""
        return self.stored.get(UNSAFE) if self.report(UNSAFE).has_run else None

    @property
    def rules(self) -> Sequence[ScoredName]:
        """The preset's rules that the photo meets."""
        return self.stored.get(RULES) or ()

    @property
    def codes(self) -> Sequence[CodeFact]:
        return self.stored.get(CODES) or ()

    @property
    def text(self) -> Sequence[TextFact]:
        return self.stored.get(TEXT) or ()

    @property
    def flagged_lines(self) -> Sequence[FlaggedLineFact]:
        return self.stored.get(FLAGGED_LINES) or ()

    @property
    def flags(self) -> Sequence[object]:
        """The reasons to hold the photo, each as a stored ``moderation.Flag``."""
        return self.stored.get(FLAGS) or ()

    @property
    def views(self) -> Sequence[ViewFact]:
        return self.stored.get("views") or ()

    @property
    def unchecked(self) -> Sequence[str]:
        """The parts of the file that could not be rendered."""
        return self.stored.get("unchecked") or ()

    @property
    def fingerprints(self) -> Mapping[str, str]:
        """The encoded picture fingerprints, by view. Stored photos may have none."""
        return self.stored.get(FINGERPRINTS) or {}

    @property
    def dct_hash(self) -> str | None:
        return cast("str | None", self.stored.get("dct_hash", {}).get("value"))
