"""Detect what a photo shows, measure it, and blur faces and licence plates."""

from base64 import b64decode
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Final, NamedTuple

from PIL import Image

from photo_pipeline.detectors.detector import Facts
from photo_pipeline.detectors.faces import FACES
from photo_pipeline.detectors.faces_to_blur import THOROUGH, KnownFaces, edited_faces, faces_to_hide
from photo_pipeline.detectors.flags import add_flags, add_small_codes
from photo_pipeline.detectors.inference.siglip import picture_vector
from photo_pipeline.detectors.plates_to_blur import PhotoPlates, find_photo_plates
from photo_pipeline.detectors.registry import detectors_for, run_detectors
from photo_pipeline.detectors.rules import with_tagged_rules
from photo_pipeline.detectors.views import fingerprint_views, judge_views
from photo_pipeline.domain.presets.detect import DetectParameters, blurred_name
from photo_pipeline.domain.presets.rendition import MAX_SIDE
from photo_pipeline.domain.values.facts.detect import FINGERPRINTS, TEXT, DetectFacts
from photo_pipeline.domain.values.receipt import Receipt
from photo_pipeline.domain.values.stage import (
    ORIGINAL,
    Box,
    Output,
    Picture,
)
from photo_pipeline.domain.values.texts.fields import DESCRIPTIONS
from photo_pipeline.imaging.analysis.exposure import exposure
from photo_pipeline.imaging.analysis.palette import dominant_colours
from photo_pipeline.imaging.analysis.perceptual_hash import dhash, phash
from photo_pipeline.imaging.analysis.sharpness import sharpness
from photo_pipeline.imaging.blur import hide, hide_plates
from photo_pipeline.imaging.checks.colour_profile import rendition_gamut
from photo_pipeline.imaging.checks.fidelity import Made, Reference
from photo_pipeline.imaging.checks.receipts import Expected, certified, receipts
from photo_pipeline.imaging.decode.colour import Gamut
from photo_pipeline.imaging.decode.opening import (
    Opened,
    displayed_size,
    open_noted,
    open_stored,
    open_upright,
)
from photo_pipeline.imaging.encode import encode, like, with_background_in
from photo_pipeline.imaging.gain_map.display import hdr_views
from photo_pipeline.imaging.gain_map.picture import GainMap
from photo_pipeline.imaging.gain_map.renditions import gain_map_for, without_gain_map
from photo_pipeline.imaging.metadata.file_metadata import Metadata, read_metadata
from photo_pipeline.imaging.modes import GREY, as_mode, on_background, on_grey, visible_mask
from photo_pipeline.imaging.scale import fit, shrink
from photo_pipeline.imaging.views import BACKGROUNDS, logo_views, other_views

DETECTOR_SIDE: Final = 1280
"""A larger rendition is reduced to this longest side for the detectors, which use 1024 at most."""
TEXT_SIDE: Final = 2048
"""Longest side in pixels of the picture whose text is read."""
WORK_SIDE: Final = 640
"""Longest side in pixels for all other facts. It is fixed, because sharpness depends on it."""
ROUNDING: Final = 0.001
"""Tolerance of WORK_SIDE, so that 640 x 426 (half of 1280 x 853) is not resampled to 640 x 427."""
_FLOAT16: Final = "<f2"  # little-endian


def detect(inputs: Mapping[str, bytes], parameters: DetectParameters) -> Output:
    """Return facts about the photo, and copies with blurred faces or plates.

    Facts of detectors, each missing unless its detector ran: ``labels`` and ``groups`` (name,
    score), ``faces`` (box, score, landmarks), ``unsafe`` (score, band), ``objects`` (label, score,
    box), ``tags`` (name, score, detail), ``rules`` (name, score, point), ``codes`` (format, text,
    box). ``text`` has lines (text, score, box). ``flags`` hold the photo for review. ``detectors``
    has each detector's ``status`` (``run``, ``not_run`` or ``failed``, with ``reason``),
    ``version``, ``model_sha256`` and ``thresholds``. Boxes are left, top, width and height, points
    x and y, in fractions of the displayed picture.

    Facts of the pixels: ``colours`` (hex, share, name), ``sharpness``, ``exposure``,
    ``perceptual_hash`` and ``dct_hash`` (algorithm, value). Transparent pixels (alpha below one
    half) are left out of colours and exposure; otherwise the photo is composited on middle grey.
    The picture ``fingerprints`` serve only the blocklist, and status documents omit them.

    These facts come from sRGB values. But detectors get the Display P3 values of a picture with a
    wide gamut, because sRGB can merge colours that a wide-gamut screen shows apart.

    A view is another picture that viewers may see, such as the photo on black or the owner's logo.
    Their facts are ``views`` (name, dct_hash, unsafe), and ``unchecked``, the parts of the file
    that could not be rendered. ``unsafe`` has the worst view's score. Views come from the original
    if it is among the *inputs*, else from the rendition.

    The copies are named ``<rendition>-blurred``. They keep size and metadata, except descriptions,
    and have a receipt. ``blurred`` has the number of faces in each. A copy of an animation has its
    first frame only, because a face missed in one of hundreds of frames would be seen. With
    ``blur_plates``, the fact ``plates`` has the box and score of each patch.

    A failing detector does not fail the photo: the other facts are useful, and a retry would fail
    in the same way. But if the faces or plates to blur cannot be searched, BlurUnavailableError is
    raised, so that nothing is published. Also raises UnreadableImageError, TooManyPixelsError,
    MemoryError and the errors of ``certified``.
    """
    data = inputs[parameters.rendition]
    work_image = _open(data, parameters, WORK_SIDE, ROUNDING).image
    large = Opened(work_image, notes=())
    if parameters.wanted:
        large = _open_for_detectors(data, parameters)
    large_image = large.image

    # Run the detectors on the photo.
    opaque_large_image = on_grey(large_image)
    detectors = detectors_for(parameters)
    detections = run_detectors(opaque_large_image, parameters.wanted, detectors)
    detections.facts = with_tagged_rules(detections.facts, parameters)
    is_tagged = DetectFacts(detections.facts).is_tagged
    vector = picture_vector(opaque_large_image).astype(_FLOAT16).tobytes() if is_tagged else None

    # Check the other views, and flag what needs a review.
    base_image = work_image if large.gamut is Gamut.SRGB else large_image
    views = other_views(inputs.get(ORIGINAL, data), data, base_image, parameters.edit, large.gamut)
    if logo := parameters.drawn_logo:
        logo_file = b64decode(logo.data) if logo.data else inputs[logo.rendition]
        logo_only = logo_views(logo_file)
        views.pictures |= logo_only.pictures
        views.missing += logo_only.missing
    judge_views(views, detections)
    if parameters.review_codes and ORIGINAL in inputs:  # find codes that any rendition could show
        add_small_codes(_open_original(inputs, parameters, MAX_SIDE), detections)
    add_flags(views, detections, parameters, detectors, _picture_to_read(inputs, parameters))

    # Make the blurred copies.
    plates = None
    if parameters.blur_plates:
        plates = find_photo_plates(inputs[ORIGINAL], parameters.edit)
        detections.update(plates.detections)
    known_faces = [
        _known_faces(large_image, detections.facts),
        *_faces_before_edit(inputs, parameters),
    ]
    renditions_to_blur = {name: inputs[name] for name in parameters.renditions_to_blur}
    copies = _blur_all(renditions_to_blur, known_faces, parameters, plates)
    pictures, copies = _encode_copies(inputs, copies, parameters)

    # Measure the pixels.
    visible = visible_mask(work_image)
    opaque_work_image = on_grey(work_image)
    luma = opaque_work_image.convert("L")
    facts = {
        **detections.facts,
        "colours": [
            {"hex": colour.code, "share": round(colour.share, 4), "name": colour.name}
            for colour in dominant_colours(opaque_work_image, visible, parameters.colours)
        ],
        "sharpness": sharpness(luma),
        "exposure": exposure(luma, visible),
        "perceptual_hash": {"algorithm": "dhash64", "value": dhash(luma)},
        "dct_hash": {"algorithm": "phash64", "value": phash(luma)},
        FINGERPRINTS: fingerprint_views(luma, views),
        "detectors": detections.reports,
    }
    if copies:
        facts["blurred"] = {name: len(copy.faces) for name, copy in copies.items()}
    blur_ms = {blurred_name(name): copy.ms for name, copy in copies.items()}
    timings_ms = {**detections.timings_ms, **blur_ms}
    return Output(pictures=pictures, facts=facts, timings_ms=timings_ms, vector=vector)


def check(
    inputs: Mapping[str, bytes], outputs: Mapping[str, bytes], parameters: DetectParameters
) -> dict[str, Receipt]:
    """Blur the inputs again, compare the stored copies with them, and return the receipts."""
    plates = None
    if parameters.blur_plates:
        if ORIGINAL not in inputs:  # the caller has found it damaged
            return {}
        plates = find_photo_plates(inputs[ORIGINAL], parameters.edit)
    known_faces = _faces_before_edit(inputs, parameters)
    expected = {}
    data = inputs.get(parameters.rendition)
    if parameters.blur_faces and data is not None:
        picture = _open_for_detectors(data, parameters).image
        face_detector = {FACES.name: parameters.wanted[FACES.name]}
        detections = run_detectors(on_grey(picture), face_detector)
        known_faces.insert(0, _known_faces(picture, detections.facts))
    sources = {name: inputs[name] for name in parameters.renditions_to_blur if name in inputs}
    for name, blurred in _blur_all(sources, known_faces, parameters, plates).items():
        if (copy := outputs.get(blurred_name(name))) is not None:
            metadata = _metadata(sources[name])
            expected[blurred_name(name)] = _expected(copy, metadata, blurred, parameters)
    return receipts(expected)


def _open(
    data: bytes,
    parameters: DetectParameters,
    box: int,
    tolerance: float = 0.0,
    *,
    wide_gamut: bool = False,
) -> Opened:
    """Decode the picture to analyse. Only the original still needs the photo's edit applied."""
    if parameters.edit and parameters.rendition == ORIGINAL:
        return open_noted(data, box, tolerance, edit=parameters.edit, wide_gamut=wide_gamut)
    return open_stored(data, box, tolerance, wide_gamut=wide_gamut)


def _open_for_detectors(data: bytes, parameters: DetectParameters) -> Opened:
    """Decode the picture to analyse, in the gamut that the renditions show."""
    wide_gamut = parameters.wide_gamut or parameters.rendition != ORIGINAL
    return _open(data, parameters, DETECTOR_SIDE, wide_gamut=wide_gamut)


def _open_original(
    inputs: Mapping[str, bytes], parameters: DetectParameters, box: int
) -> Image.Image:
    """Decode the edited original for a detector."""
    return on_grey(open_noted(inputs[ORIGINAL], box, edit=parameters.edit, wide_gamut=True).image)


def _picture_to_read(
    inputs: Mapping[str, bytes], parameters: DetectParameters
) -> Image.Image | None:
    """Decode the edited original for OCR. A rendition may be small, cropped or watermarked."""
    if TEXT not in parameters.wanted:
        return None
    if ORIGINAL not in inputs:
        return on_grey(open_stored(inputs[parameters.rendition], TEXT_SIDE, wide_gamut=True).image)
    return _open_original(inputs, parameters, TEXT_SIDE)


def _faces_before_edit(
    inputs: Mapping[str, bytes], parameters: DetectParameters
) -> list[KnownFaces]:
    """Find faces to blur in the original: a crop or a cover may leave too little of a face."""
    edit = parameters.edit
    original = inputs.get(ORIGINAL)
    if not (parameters.blur_faces and edit and edit.hides_parts and original):
        return []
    found = faces_to_hide(on_grey(open_upright(original, THOROUGH.longest)), parameters.blur_score)
    edited_size = edit.size(displayed_size(original))
    return [KnownFaces(edited_size, edited_faces(found.faces, edit))]


class Blurred(NamedTuple):
    """A picture with blurred *faces* and *plates*, and the CPU milliseconds that it took."""

    image: Image.Image
    faces: tuple[Box, ...]
    ms: float
    gamut: Gamut = Gamut.SRGB
    plates: tuple[Box, ...] = ()


def _known_faces(picture: Image.Image, facts: Facts) -> KnownFaces:
    return KnownFaces(picture.size, DetectFacts(facts).face_boxes)


def _blur_all(
    renditions: Mapping[str, bytes],
    known: Iterable[KnownFaces],
    parameters: DetectParameters,
    plates: PhotoPlates | None = None,
) -> dict[str, Blurred]:
    """Blur *renditions*. Smaller renditions inherit the faces found in larger ones."""
    longest_sides = {name: max(displayed_size(data)) for name, data in renditions.items()}
    copies: dict[str, Blurred] = {}
    all_known = [*known]
    for name in sorted(longest_sides, key=lambda name: longest_sides[name], reverse=True):
        copies[name] = _blur(renditions[name], all_known, parameters, plates)
        all_known.append(KnownFaces(copies[name].image.size, copies[name].faces))
    return {name: copies[name] for name in renditions}


def _blur(
    data: bytes,
    known: Iterable[KnownFaces],
    parameters: DetectParameters,
    plates: PhotoPlates | None = None,
) -> Blurred:
    """Blur what the preset asks for in one rendition."""
    gamut = rendition_gamut(data)
    image = open_stored(data, first_frame=True, wide_gamut=gamut is Gamut.P3).image
    plate_boxes = plates.boxes_in(image) if plates else ()
    blurred = Blurred(image, faces=(), ms=0.0, gamut=gamut)
    if parameters.blur_faces:
        blurred = _blur_faces(image, gamut, known, parameters)
    hide_plates(image, plate_boxes)
    return blurred._replace(plates=plate_boxes)


def _blur_faces(
    image: Image.Image, gamut: Gamut, known: Iterable[KnownFaces], parameters: DetectParameters
) -> Blurred:
    """Find and blur the faces of one rendition, and the faces *known* from other pictures.

    A transparent rendition is searched without its alpha channel, and then on each background,
    because the alpha channel alone can show a face.
    """
    opaque_search = faces_to_hide(as_mode(image, "RGB"), parameters.blur_score)
    faces = opaque_search.faces
    for known_faces in known:
        faces += known_faces.missed(image.size, faces)
    hide(image, faces)
    if image.mode != "RGBA":
        return Blurred(image, faces, opaque_search.cost_ms, gamut)
    cost_ms = opaque_search.cost_ms
    for background in (GREY, *BACKGROUNDS):
        background_search = faces_to_hide(on_background(image, background), parameters.blur_score)
        alpha = image.getchannel("A")
        hide(image, background_search.faces)
        hide(alpha, background_search.faces)
        image.putalpha(alpha)
        faces += background_search.faces
        cost_ms += background_search.cost_ms
    return Blurred(image, faces, cost_ms, gamut)


def _blur_gain_map(gain_map: GainMap, blurred: Blurred, score: float) -> Blurred:
    """Blur the faces of *blurred* in its *gain_map*, and those that only HDR screens show.

    Returns *blurred* with the additional faces.
    """
    hide(gain_map.image, blurred.faces)
    size = fit(blurred.image.size, max(gain_map.image.size) * 2)
    base = on_grey(shrink(blurred.image, size))
    faces = blurred.faces
    cost_ms = blurred.ms
    for _, view in hdr_views(base, gain_map):
        found = faces_to_hide(view, score)
        hide(gain_map.image, found.faces)
        faces += KnownFaces(view.size, found.faces).missed(view.size, faces)  # only the new faces
        cost_ms += found.cost_ms
    return blurred._replace(faces=faces, ms=cost_ms)


def _encode_copies(
    inputs: Mapping[str, bytes], copies: Mapping[str, Blurred], parameters: DetectParameters
) -> tuple[tuple[Picture, ...], dict[str, Blurred]]:
    """Return the encoded copies with receipts, and *copies* with the faces of gain maps added."""
    pictures = []
    expected = {}
    updated_copies = dict(copies)
    for name, blurred in copies.items():
        quality = parameters.source_qualities.get(name)
        encoding = like(inputs[name], parameters.blur_encoding, quality)
        encoding = with_background_in(blurred.gamut, encoding)
        metadata = _metadata(inputs[name])
        picture = encode(
            blurred_name(name), blurred.image, encoding, metadata.fields, blurred.gamut
        )
        if gain_map := gain_map_for(picture, inputs[name]):
            hide_plates(gain_map.image, blurred.plates)
            if parameters.blur_faces:
                updated_copies[name] = _blur_gain_map(gain_map, blurred, parameters.blur_score)
            picture = gain_map.joined_to(picture)
        if updated_copies[name].faces or blurred.plates:
            picture = replace(picture, edits=("c2pa.filtered",))
        pictures.append(picture)
        expected[picture.name] = _expected(picture.data, metadata, blurred, parameters)
    return certified(pictures, expected), updated_copies


def _metadata(data: bytes) -> Metadata:
    """Read the metadata for a blurred copy: without texts that may name people or plates."""
    metadata = read_metadata(without_gain_map(data))
    fields = {name: text for name, text in metadata.fields.items() if name not in DESCRIPTIONS}
    return replace(metadata, fields=fields)


def _expected(
    data: bytes, metadata: Metadata, blurred: Blurred, parameters: DetectParameters
) -> Expected:
    background = blurred.gamut.from_srgb(parameters.blur_encoding.background)
    made = Made(data, Reference(blurred.image), background=background)
    return Expected(made, metadata, metadata.fields, blurred.gamut)
