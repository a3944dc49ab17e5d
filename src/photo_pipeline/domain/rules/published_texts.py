"""The texts of a photo that visitors may read, and the checks that these texts must pass.

A gate checks them for ``review_text`` and ``review_words``, like the text in the picture. That
needs no model, so the API can hold a photo in the update that changes a text.
"""

from collections.abc import Collection, Iterable
from typing import Any, Final

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.presets.stored import (
    StoredStages,
    checks_text,
    kept_groups,
    renditions_to_blur,
    review_text,
    review_words,
    watermarked_sources,
)
from photo_pipeline.domain.values.moderation import Flag, Gate
from photo_pipeline.domain.values.stage import KEYWORDS, ORIGINAL
from photo_pipeline.domain.values.texts.camera import EQUIPMENT
from photo_pipeline.domain.values.texts.fields import DESCRIPTIONS, FIELDS, TAKEN_AT
from photo_pipeline.domain.values.texts.groups import with_implied
from photo_pipeline.domain.values.texts.licence import LICENCE
from photo_pipeline.domain.values.texts.patterns import (
    find_contacts,
    find_words,
    normalized,
    without_licence_urls,
)
from photo_pipeline.domain.values.texts.table import TEXTS, Trait, names_with

PUBLISHED_TEXTS: Final = names_with(Trait.PUBLIC | Trait.TOP_LEVEL)
PUBLISHED_DETAILS: Final = names_with(Trait.PUBLIC, without=Trait.TOP_LEVEL)
"""Visitors get these only if the pictures have them, even if a client has sent them."""
_BETWEEN_TEXTS: Final = "\n" * 4  # no pattern skips more than three separators


def visitor_texts(photo: Photo) -> dict[str, Any]:
    """Return the texts that visitors may read. ``queries/visitor_texts.py`` does so in a search."""
    stages = photo.preset.stages
    texts = {name: text for name in PUBLISHED_TEXTS if (text := getattr(photo, name))}
    hidden = {name for name in texts if not _shows_text_of_file(name, stages)}
    if hidden:  # each use of `layers` builds them anew
        hidden.difference_update(photo.layers.given)
    shown = {name: text for name, text in texts.items() if name not in hidden}
    return shown | _visitor_details(photo)


def _visitor_details(photo: Photo) -> dict[str, str]:
    if photo.details is None or photo.unchecked_texts is None:
        return {}
    names = (photo.details.keys() & PUBLISHED_DETAILS).difference(photo.unchecked_texts)
    stages = photo.preset.stages
    return {name: photo.details[name] for name in names if _shows_text_of_file(name, stages)}


def shows_filename(photo: Photo) -> bool:
    """Return whether guests may read the file name, which may name whom a cover or blur hides."""
    is_covered = bool(photo.edit and photo.edit.cover)
    return not is_covered and not renditions_to_blur(photo.preset.stages)


def _shows_text_of_file(name: str, stages: StoredStages) -> bool:
    if name in DESCRIPTIONS and renditions_to_blur(stages):
        return False
    group = FIELDS.get(name)  # None for the date taken
    return group is None or group in kept_groups(stages)


def text_flags(photo: Photo) -> list[Flag]:
    """Return the flags for which the gate of *photo* holds it because of its texts."""
    if not _holds_for_texts(photo.preset):
        return []
    return _flags_of_fields(_checked_texts(photo), photo, [photo.preset])


def new_text_flags(photo: Photo, edited: Photo, presets: Iterable[Preset]) -> list[Flag]:
    """Return the flags that any of the *presets* raises for the texts that only *edited* has."""
    checking_presets = [preset for preset in presets if _holds_for_texts(preset)]
    if not checking_presets:
        return []
    new_texts = _checked_texts(edited) - _checked_texts(photo)
    return _flags_of_fields(new_texts, edited, checking_presets)


def flagged_names(photo: Photo, names: Collection[str]) -> tuple[str, ...]:
    """Return the *names* of the texts for which the gate of *photo* would hold it."""
    if not _holds_for_texts(photo.preset):
        return ()
    texts = [(name, text) for name, text in sorted(_checked_texts(photo)) if name in names]
    return tuple(
        name for name, text in texts if _flags_of_fields({(name, text)}, photo, [photo.preset])
    )


def drawn_text_flags(texts: Iterable[str], preset: Preset) -> list[Flag]:
    """Return the flags for which the gate of *preset* holds a watermark with these *texts*."""
    return _as_flags(_flag_names(list(texts), [preset])) if _holds_for_texts(preset) else []


def _holds_for_texts(preset: Preset) -> bool:
    return preset.gate is not Gate.OFF and checks_text(preset.stages)


def _checked_texts(photo: Photo) -> set[tuple[str, str]]:
    """Return each text to check with the name of its field. Each keyword is a text of its own."""
    layers = photo.layers
    # A worker has read the file's texts before it has stored them in the photo's fields.
    texts = visitor_texts(photo.model_copy(update=layers.shown))
    names = _further_fields(photo.preset.stages)
    texts = {name: text for name, text in layers.resolved.items() if name in names} | texts
    texts.pop(TAKEN_AT, None)
    keywords = texts.pop(KEYWORDS, ())
    return {*texts.items(), *((KEYWORDS, keyword) for keyword in keywords)}


def _further_fields(stages: StoredStages) -> set[str]:
    """Return the fields that visitors get in the metadata of pictures, or as ``camera``."""
    kept = set(kept_groups(stages))
    if ORIGINAL in watermarked_sources(stages):  # its copy keeps the default groups
        kept.update(MetadataParameters().keep)
    names = {text.name for text in TEXTS if text.group in with_implied(kept)}
    if renditions_to_blur(stages):
        names -= DESCRIPTIONS
    return {*names, *EQUIPMENT.values()}


def _flags_of_fields(
    texts: set[tuple[str, str]], photo: Photo, presets: Collection[Preset]
) -> list[Flag]:
    """Return the flags for *texts* of *photo*. A licence that a key has chosen may be any URL."""
    trusted = {(LICENCE, url) for url in photo.layers.trusted_licences} & texts
    names = _flag_names([text for _, text in texts - trusted], presets)
    names |= _flag_names([url for _, url in trusted], presets) - {"url"}
    return _as_flags(names)


def _as_flags(names: Iterable[str]) -> list[Flag]:
    return [Flag(kind="text", name=name) for name in sorted(names)]


def _flag_names(texts: Collection[str], presets: Collection[Preset]) -> set[str]:
    """Return the names of the flags that the lists of the *presets* raise for *texts*."""
    kinds = {kind for preset in presets for kind in review_text(preset.stages)}
    phrases = {phrase for preset in presets for phrase in review_words(preset.stages)}
    contacts = find_contacts(_as_page(map(without_licence_urls, texts)))
    words = find_words(_as_page(texts), list(phrases))
    names = {match.name for match in contacts} & kinds
    return names | {match.name for match in words}


def _as_page(texts: Iterable[str]) -> str:
    return _BETWEEN_TEXTS.join(map(normalized, texts))
