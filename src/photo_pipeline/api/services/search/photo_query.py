"""Parse the search terms of a query, and turn them into a ``Selection`` of photos."""

from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from itertools import chain
from typing import Annotated, Any, Final, TypeVar

from pydantic import AfterValidator, BaseModel, BeforeValidator, Field, WithJsonSchema

from photo_pipeline.api.access.end_users.owner_scope import current_owner
from photo_pipeline.api.services import Services
from photo_pipeline.api.services.languages import label_names
from photo_pipeline.domain.photo import first_id, utc_now
from photo_pipeline.domain.rules.index_keys import EXACT_KEYS
from photo_pipeline.domain.values.owners import OwnerId
from photo_pipeline.domain.values.search.label_rules import withheld_labels
from photo_pipeline.domain.values.search.orientation import Orientation
from photo_pipeline.domain.values.search.plurals import other_numbers
from photo_pipeline.domain.values.search.taken_order import parse_period
from photo_pipeline.domain.values.search.terms import COLOUR_NAMES, Tag
from photo_pipeline.domain.values.search.words import (
    count_words,
    find_ambiguous_words,
    split_exclusions,
    split_words,
)
from photo_pipeline.domain.values.status import NOT_DELETED, PhotoStatus
from photo_pipeline.domain.values.texts.licence import parse_licence
from photo_pipeline.domain.values.uploads.batch import parse_batch
from photo_pipeline.domain.values.uploads.file_names import plain_folder
from photo_pipeline.errors import InvalidQueryError
from photo_pipeline.imaging.metadata.items import one_line
from photo_pipeline.runtime.http import validation
from photo_pipeline.runtime.omitted_fields import is_empty
from photo_pipeline.runtime.text.user_input import (
    clean,
    find_word,
    parse_times,
    parse_word,
    printable,
)
from photo_pipeline.storage.owner_views.photos import narrowed
from photo_pipeline.storage.photos import Selection

SOURCES: Final = ("ai",)
ALT_TEXTS: Final = ("missing",)
ANY: Final = "any"
ALL: Final = "all"
MAX_WORDS: Final = 20
SHA256: Final = validation.matching("[0-9A-Fa-f]{64}", "64 hexadecimal digits")
MAX_QUERY_IDS: Final = 100  # with more, the URL would be too long for some servers
MAX_EXACT_VALUES: Final = 10_000
"""This limits each exact term, such as ``owner``, and all ``metadata`` terms together."""
_ID: Final = validation.matching(
    "[0-9A-Fa-f]{8}(-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}", "the id of a photo"
)
_JOB_ID: Final = validation.matching("[0-9]{1,9}", "the id of a job")
_CODE: Final = validation.matching(r"[\w-]{1,100}", "an error code, such as unreadable_image")
_RATING: Final = validation.matching("-1|[0-5]", "a whole number from -1 to 5")
_FINGERPRINT: Final = validation.matching("[0-9A-Fa-f]{16}", "16 hexadecimal digits")


def _parse_folder(text: str) -> str:
    if folder := plain_folder(text):
        return folder
    raise ValueError("must be the path of a folder, such as 1890/scans")


def parse_batch_term(text: str) -> str:
    if batch := parse_batch(text):
        return batch
    raise ValueError("must not be empty")


def _check_words(texts: Sequence[str]) -> Sequence[str]:
    wanted, excluded = split_exclusions("\n".join(texts))
    count = sum(map(count_words, (wanted, *excluded)))
    if not count:  # an empty search would match all photos, which a script might then delete
        raise ValueError("must have a letter or a digit")
    if count > MAX_WORDS:
        raise ValueError(f"must have at most {MAX_WORDS} words")
    return texts


def _limit_values(values: Sequence[str]) -> Sequence[str]:
    if len(values) > MAX_EXACT_VALUES:
        raise ValueError(f"must have at most {MAX_EXACT_VALUES} values")
    return values


_T = TypeVar("_T")  # pydantic would treat a `type` statement as a schema of its own
_Exact = Annotated[tuple[_T, ...], BeforeValidator(_limit_values)]
"""The values of a repeated parameter. Unlike ``Several``, it does not split at commas."""


def _limit_metadata(terms: Mapping[str, Sequence[str]]) -> Mapping[str, Sequence[str]]:
    if len(terms) > validation.MAX_VALUES:
        raise ValueError(f"must have at most {validation.MAX_VALUES} names")
    _limit_values([value for values in terms.values() for value in values])
    return terms


def _parse_line(text: str) -> str:
    if line := one_line(text):
        return line
    raise ValueError("must not be empty")


def _parse_licence_term(text: str) -> str:
    return parse_licence(_parse_line(text))


def _parse_filename(text: str) -> str:
    if name := printable(text).strip():  # as in an upload
        return name
    raise ValueError("must not be empty")


_Period = Annotated[str | None, BeforeValidator(lambda text: parse_period(clean(text)))]


def _begin_of(text: str) -> datetime:
    begin, _ = parse_times(text)
    return begin


def _end_of(text: str) -> datetime:
    _, end = parse_times(text)
    return end


def _first_sort_key(text: str) -> str:
    return first_id(_begin_of(text))


def _end_sort_key(text: str) -> str:
    return first_id(_end_of(text))


def _check_time(text: str) -> str:
    parse_times(text)
    return text


_Time = Annotated[str, AfterValidator(_check_time)]


class PhotoTerms(BaseModel, extra="forbid"):
    """The terms of a search for photos."""

    q: Annotated[
        tuple[str, ...], BeforeValidator(_check_words), WithJsonSchema({"type": "string"})
    ] = Field(
        default_factory=tuple,
        description="The words to search for. Each must be the prefix of a word in the "
        "photo's file name, folder, title, headline, caption, keywords, alt text, creator, "
        "`details` (except its usage terms, licence and URLs), a label, "
        "a value of its `metadata`, or the text that was read in the picture. "
        "A job that deletes ignores that text and detail tags. Labels are also found in other "
        "languages: `gato` finds cats. Letter case, accents, separators and English plurals make "
        "no difference. A word that starts with `-` excludes the photos that it would find, unless "
        "it is inside double quotes, or the `-` is a sign, as in `-5°C`. `-2019` excludes, but "
        "`-4k` does not: the response then names the word in `ambiguous_words`.",
        examples=["harbour 2041"],
    )
    preset: validation.Several[str] = Field(
        default=(), description="Only photos with this preset.", examples=["default"]
    )
    outdated: bool = Field(
        default=False,
        description="`true`: only photos whose preset has changed since they were processed.",
    )
    from_: Annotated[str | None, BeforeValidator(_first_sort_key)] = Field(
        default=None,
        alias="from",
        description="Only photos uploaded on this day or later, or since this time. Days are in "
        "UTC; a time may have a zone.",
        examples=["2026-12-24"],
    )
    to: Annotated[str | None, BeforeValidator(_end_sort_key)] = Field(
        default=None,
        description="Only photos uploaded on this day or earlier, or until this time.",
        examples=["2026-12-24"],
    )
    deleted_from: _Time | None = Field(
        default=None,
        description="Only photos deleted on this day or later, or since this time, like `from`.",
        examples=["2026-12-24T14:00Z"],
    )
    deleted_to: _Time | None = Field(
        default=None,
        description="Only photos deleted on this day or earlier, or until this time.",
        examples=["2026-12-24"],
    )
    deleted_by_job: Annotated[str | None, _JOB_ID] = Field(
        default=None,
        description="Only photos that the job with this id has deleted, and that nobody else has "
        "deleted too. A repetition of the job does not count as somebody else. In a job that "
        "restores, the term undoes that job. Not with an owner's token.",
        examples=["12"],
    )
    hidden_by_job: Annotated[str | None, _JOB_ID] = Field(
        default=None,
        description="Only photos that the job with this id keeps private, also if others have "
        "hidden them too. In `unhide`, the term undoes that job. Not with an owner's token.",
        examples=["12"],
    )
    restorable: bool = Field(
        default=False,
        description="`true`: only the deleted photos that can be restored. `status=deleted` also "
        "lists the others.",
    )
    taken_from: _Period = Field(
        default=None,
        description="Only photos taken in or after this year, month, day, minute or second, such "
        "as `2019` or `2019-07-14T10:42`. It is the camera's local time, so it has no zone.",
        examples=["2019-07-14"],
    )
    taken_to: _Period = Field(
        default=None,
        description="Only photos taken in or before this period, like `taken_from`. "
        "`2019-07-14T10:42` includes that whole minute.",
        examples=["2019-07-14"],
    )
    creator: _Exact[Annotated[str, BeforeValidator(_parse_line)]] = Field(
        default=(),
        description="Only photos by a creator with this full name. Case does not matter.",
        examples=["Ada Example"],
    )
    keyword: _Exact[Annotated[str, BeforeValidator(_parse_line)]] = Field(
        default=(),
        description="Only photos with this whole keyword. Case does not matter. Visitors and "
        "guests find only the keywords that they see.",
        examples=["bib 204"],
    )
    filename: _Exact[Annotated[str, BeforeValidator(_parse_filename)]] = Field(
        default=(),
        description="Only photos with this whole file name. Case does not matter. Guests find only "
        "the names that they see.",
        examples=["Smith-2.jpg"],
    )
    rating: validation.Several[Annotated[int, Field(ge=-1, le=5), _RATING]] = Field(
        default=(),
        description="Only photos with this `rating`. For at least four stars, send `4,5`.",
    )
    licence: _Exact[Annotated[str, BeforeValidator(_parse_licence_term)]] = Field(
        default=(),
        description="Only photos with this licence; also written `license`. The URLs of a Creative "
        "Commons licence are equal despite `http`, a final slash, `deed.es` or `legalcode`.",
        examples=["https://creativecommons.org/licenses/by/4.0/"],
    )
    orientation: validation.Several[Annotated[str, validation.OneOf(Orientation)]] = Field(
        default=(),
        description="Only photos whose edited picture has this orientation. It is `square` if its "
        "sides differ by at most 5 %.",
    )
    owner: _Exact[OwnerId] = Field(
        default=(), description="Only photos of this owner, compared exactly.", examples=["ada"]
    )
    folder: _Exact[Annotated[str, BeforeValidator(_parse_folder)]] = Field(
        default=(),
        description="Only photos from this folder and its subfolders.",
        examples=["1890"],
    )
    batch: _Exact[Annotated[str, BeforeValidator(parse_batch_term)]] = Field(
        default=(),
        description="Only photos that were uploaded together, with this `batch`.",
        examples=["order-7"],
    )
    metadata: Annotated[
        Mapping[str, tuple[str, ...]] | None,
        AfterValidator(_limit_metadata),
        WithJsonSchema({"type": "string"}),
        Field(
            alias=f"metadata.{validation.ANY_NAME}",
            description="Only photos whose `metadata` have this value under this name, such as "
            "`metadata.order=7`. Dots select nested names.",
            examples=["7"],
        ),
    ] = None

    status: validation.Several[Annotated[str, validation.OneOf(PhotoStatus)]] = Field(
        default=(), description="Only photos with this status."
    )
    public: bool | None = Field(
        default=None,
        description="`true`: only photos of which a visitor gets at least one rendition, without a "
        "key or a signed URL. Items then omit reserved renditions, so the response has no signed "
        "URL. `false`: all other photos, including uploads that have no rendition yet.",
    )
    stage: validation.Several[str] = Field(
        default=(),
        description="Only photos that wait for this stage, are in it, or failed in it.",
        examples=["resize"],
    )
    error: validation.Several[Annotated[str, _CODE]] = Field(
        default=(),
        description="Only photos that failed with this error code.",
        examples=["unreadable_image"],
    )
    fingerprint: validation.Several[Annotated[str, _FINGERPRINT]] = Field(
        default=(),
        description="Only photos that failed with this error fingerprint, which `GET /dead` lists.",
    )
    label: validation.Several[Tag] = Field(
        default=(),
        description="Only photos in which detection found this tag, label, synonym of a label, "
        "group or object. Spanish names match too. Case does not matter. A job that deletes "
        "ignores detail tags.",
        examples=["cat"],
    )
    faces: validation.Several[Annotated[int, Field(ge=0, le=9999), validation.WHOLE_NUMBER]] = (
        Field(
            default=(),
            description="Only photos in which detection found exactly this number of faces.",
        )
    )
    color: validation.Several[Annotated[str, validation.OneOf(COLOUR_NAMES)]] = Field(
        default=(), description="Only photos that have this dominant colour; also written `colour`."
    )
    match: Annotated[str, validation.OneOf((ANY, ALL))] = Field(
        default=ANY,
        description="`all`: only photos that have every `label` and every `color`. With `any`, one "
        "match is enough.",
    )
    source: validation.Several[Annotated[str, validation.OneOf(SOURCES)]] = Field(
        default=(), description="`ai`: only photos labelled as made or changed with generative AI."
    )
    alt_text: validation.Several[Annotated[str, validation.OneOf(ALT_TEXTS)]] = Field(
        default=(), description="`missing`: only photos without an alt text."
    )
    sha256: validation.Several[Annotated[str, SHA256]] = Field(
        default=(), description="Only photos whose file has this SHA-256, in hexadecimal digits."
    )
    former_sha256: validation.Several[Annotated[str, SHA256]] = Field(
        default=(), description="Only photos whose file with this SHA-256 was replaced."
    )

    id: Annotated[tuple[Annotated[str, _ID], ...], validation.splitting(MAX_QUERY_IDS)] = Field(
        default=(), description=f"Only these photos, at most {MAX_QUERY_IDS}."
    )

    @property
    def sent_terms(self) -> set[str]:
        """The names of the terms that the query has, as the table of terms has them."""
        return set(map(term_name, self.model_fields_set & PhotoTerms.model_fields.keys()))

    @property
    def has_terms(self) -> bool:
        return bool(self.sent_terms)

    @property
    def for_visitors(self) -> bool:
        return False

    @property
    def shows_owners(self) -> bool:
        return False

    def statuses(self) -> tuple[PhotoStatus, ...]:
        """Return the statuses to select. Terms about deletions select only deleted photos."""
        given = tuple(map(PhotoStatus, self.status))
        if self.for_visitors:
            return tuple(each for each in given or NOT_DELETED if each in NOT_DELETED)
        if not (self.deleted_from or self.deleted_to or self.deleted_by_job or self.restorable):
            return given or NOT_DELETED
        if given and PhotoStatus.DELETED not in given:
            return ()
        return (PhotoStatus.DELETED,)

    def words(self) -> tuple[tuple[str, ...], list[tuple[str, ...]]]:
        """Return the words that ``q`` asks for, and the words of each of its exclusions."""
        wanted, excluded = split_exclusions("\n".join(self.q))
        return tuple(split_words(wanted)), [tuple(split_words(each)) for each in excluded]

    def ambiguous_words(self) -> list[str]:
        """Return the words that ``q`` asks for, although they start with a dash."""
        return find_ambiguous_words("\n".join(self.q))

    def withheld(self) -> list[str]:
        """Return the withheld labels that ``label`` or ``q`` names, in English or Spanish."""
        words, _ = self.words()
        singulars_and_plurals = chain.from_iterable(map(other_numbers, words))
        whole_phrase = " ".join(words)
        names = (*self.label, whole_phrase, *words, *singulars_and_plurals)
        return withheld_labels(tag for name in names for tag in label_names().meant_by(name))


def term_name(field: str) -> str:
    return field.removesuffix("_")  # ``from`` is a keyword


def ambiguous_words_field() -> Any:
    """Return the field of a response for the result of ``PhotoTerms.ambiguous_words``."""
    return Field(
        default_factory=list,
        exclude_if=is_empty,
        description="The words in `q` that were searched for although they start with `-`, such as "
        '`-4k`. Write `-"4k"` to exclude such a word. Missing if there are none.',
    )


def selection_of(query: PhotoTerms, services: Services) -> Selection:
    """Return the filters in *query*, or raise InvalidRequestError."""
    try:
        stages = tuple(parse_word(stage, services.plans.pipeline) for stage in query.stage)
    except ValueError as error:
        raise InvalidQueryError(f"stage: {error}") from None
    if query.match == ALL and not (query.label or query.color):  # this would select all photos
        raise InvalidQueryError("match: needs a label or a color")
    for name in ("deleted_by_job", "hidden_by_job"):
        if getattr(query, name) and current_owner() is not None:  # end users learn nothing of jobs
            raise InvalidQueryError(f"{name}: not with an owner's token")
    match_any = query.match == ANY
    # Each label stands for a group of alternative tags.
    tag_groups = tuple(map(label_names().meant_by, query.label))
    versions = {preset.name: preset.version for preset in services.plans.presets}
    preset_names = [find_word(name, versions) or clean(name) for name in query.preset]
    if query.for_visitors and any(":" in name for name in preset_names):
        raise InvalidQueryError("preset: must be a name, without a version")  # they cannot read it
    # ``outdated`` compares with the current versions of the named presets, or of all presets.
    presets_to_compare = preset_names or list(versions)
    versions_to_compare = {name: versions[name] for name in presets_to_compare if name in versions}
    words, excluded = query.words()
    labels_by_word = {word: label_names().labels_of(word) for word in chain(words, *excluded)}
    # A photo needs one of the values in ``tag`` or ``colour``, but all in ``tags`` or ``colours``.
    any_tag = tuple(chain(*tag_groups)) if match_any else ()
    any_colour = query.color if match_any else ()
    all_tags = () if match_any else tag_groups
    all_colours = () if match_any else query.color
    selection = Selection(
        statuses=query.statuses(),
        owners=query.owner or None,
        stage=stages or None,
        any_tag=any_tag or None,
        faces=query.faces or None,
        any_colour=any_colour or None,
        all_tags=all_tags,
        all_colours=all_colours,
        ai=bool(query.source),
        without_alt_text=bool(query.alt_text),
        public=query.public,
        for_visitors=query.for_visitors,
        shows_owners=query.shows_owners,
        sha256=tuple(map(str.lower, query.sha256)) or None,
        ids=tuple(map(str.lower, query.id)) or None,
        error=tuple(clean(code).lower().replace("-", "_") for code in query.error) or None,
        fingerprint=tuple(map(str.lower, query.fingerprint)) or None,
        words=words,
        excluded=tuple(filter(None, excluded)),
        labels={word: names for word, names in labels_by_word.items() if names},
        keys=tuple(_keys(query, preset_names)),
        outdated=versions_to_compare if query.outdated else None,
        begin=query.from_,
        end=query.to,
        taken_from=query.taken_from,
        taken_to=query.taken_to,
        deleted_from=_begin_of(query.deleted_from) if query.deleted_from else None,
        deleted_before=_end_of(query.deleted_to) if query.deleted_to else None,
        deleted_by_job=int(query.deleted_by_job) if query.deleted_by_job else None,
        hidden_by_job=int(query.hidden_by_job) if query.hidden_by_job else None,
        restorable_after=utc_now() if query.restorable else None,
        deleted_by_owner=query.restorable and current_owner() is not None,
    )
    # The store restricts to the owner too, but vector search needs the restriction before ranking.
    if owner := current_owner():
        return narrowed(selection, (owner,))
    return selection


def _keys(query: PhotoTerms, presets: Sequence[str]) -> Iterator[tuple[str, ...]]:
    """Yield one tuple of index keys per exact term; a photo must have a key from every tuple."""
    for name, key in EXACT_KEYS.items():
        values = presets if name == "preset" else getattr(query, name)
        if isinstance(values, Mapping):  # each name in ``metadata`` is a term of its own
            yield from (tuple(key((path, each)) for each in values[path]) for path in values)
        elif values:
            yield tuple(map(key, values))
