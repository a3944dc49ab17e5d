"""Make the renditions of a photo: its sizes, formats and crops."""

from base64 import b64encode
from collections.abc import Mapping, Sequence
from copy import replace
from dataclasses import asdict, dataclass
from functools import partial
from math import ceil
from typing import Any, Final

from PIL import Image

from photo_pipeline.detectors.faces_to_show import search_faces
from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.presets.rendition import MAX_SIDE, RenditionParameters
from photo_pipeline.domain.presets.resize import WATERMARK_SHARE, ResizeParameters
from photo_pipeline.domain.values.pictures.edit import UNEDITED, PhotoEdit
from photo_pipeline.domain.values.pictures.framing import FRAMING, Framing
from photo_pipeline.domain.values.receipt import Receipt
from photo_pipeline.domain.values.stage import (
    ALT_TEXT,
    ANIMATED,
    CAPTION,
    CREDENTIALS,
    DATA_MINING,
    EDITED,
    GRAPHIC,
    HEADLINE,
    KEYWORDS,
    ORIGIN,
    TRANSPARENT,
    Note,
    Output,
    Picture,
    Subject,
)
from photo_pipeline.domain.values.texts.fields import EMBEDDED
from photo_pipeline.imaging.checks.fidelity import Made, Reference
from photo_pipeline.imaging.checks.receipts import Expected, certified, receipts
from photo_pipeline.imaging.decode import animation
from photo_pipeline.imaging.decode.colour import Gamut, to_srgb
from photo_pipeline.imaging.decode.colour_spaces.conversion import Highlights
from photo_pipeline.imaging.decode.opening import Opened, displayed_size, open_noted
from photo_pipeline.imaging.decode.out_of_memory import raise_if_out_of_memory
from photo_pipeline.imaging.encode import (
    encode,
    encode_animation,
    no_better_than,
    no_larger_than,
    with_background_in,
)
from photo_pipeline.imaging.gain_map.renditions import GainMaps
from photo_pipeline.imaging.graphics import encode_graphic, encode_photo, is_graphic
from photo_pipeline.imaging.metadata.upload import UploadMetadata, fitted, read_upload
from photo_pipeline.imaging.modes import is_transparent, on_grey
from photo_pipeline.imaging.resize.crop import WHOLE, shown_share, without_cutting
from photo_pipeline.imaging.resize.framing import Framed, framed, render
from photo_pipeline.imaging.resize.ground import on_ground
from photo_pipeline.imaging.resize.saliency import saliency_profile
from photo_pipeline.imaging.resize.sharpen import sharpen
from photo_pipeline.imaging.scale import fit, shrink

PLACEHOLDER_SIDE: Final = 16
"""Longest side in pixels: the WebP then has about 200 bytes."""
PLACEHOLDER: Final = Encoding(format="webp", quality=88, effort=9)
"""A quality of 80 would save 30 bytes, but turn small coloured areas grey."""
EDITED_QUALITY: Final = 92
"""An edited original has a high quality, because the stage that reads it encodes it again."""
MIN_FRAMING_SIDE: Final = 320
"""To save time, saliency is measured on the smallest rendition with at least this longest side."""
FACE_SEARCH_SIDE: Final = 640  # enough, because the face search shrinks the picture anyway
GRAPHIC_SIDE: Final = 2048  # at a smaller size, photographs and graphics can be confused

_ENCODING: Final = set(Encoding.model_fields)


def resize(
    original: bytes, parameters: ResizeParameters, texts_file: bytes | None = None
) -> Output:
    """Make the renditions of *original*, and facts about it.

    Renditions are upright, and in sRGB unless ``wide_gamut`` keeps Display P3. They have only the
    metadata that ``metadata`` keeps: that of *texts_file*, or else of the original. Each has a
    receipt. The facts are:

    - ``width`` and ``height`` in pixels, as displayed, and ``placeholder``, a tiny WebP as data URI
    - ``animated``, ``transparent`` and ``graphic``, only if true
    - ``hdr``: the highlights of renditions with a gain map, in stops above white
    - ``notes``: the code and message of each deviation from the preset
    - ``origin``, ``data_mining``, ``alt_text``, ``headline``, ``caption``, ``keywords``, if present
    - ``framing``: what decides where crops go, also those that are made on demand
    - ``embedded``: all texts of the file
    - ``credentials``: a summary of the file's Content Credentials and their validity

    Raises UnreadableImageError, TooManyPixelsError, and the errors of ``certified``.
    """
    source = _read(original, parameters, texts_file)
    notes = list(source.notes)
    longest_side = max(plan.longest_side for plan in source.plans)
    gain_maps = GainMaps(notes)
    if parameters.hdr:
        gain_maps.find(source.data, source.highlights, longest_side, source.edit)

    stills = _Stills(source, notes, gain_maps)
    pictures: dict[str, Picture] = {}
    expected: dict[str, Expected] = {}
    for plan in sorted(source.plans, key=lambda plan: plan.longest_side, reverse=True):
        name = plan.rendition.name
        is_animated = _keeps_all_frames(source, plan)
        notes.extend(_limit_notes(source, plan, is_animated=is_animated))
        first_frame = None
        if is_animated:
            frames = source.frames(plan)
            first_frame = frames.images[0]
            if plan.is_on_ground:  # the rendition has padding
                images = on_ground(frames.images, plan.size, source.image)
                frames = replace(frames, images=images)
            fields = source.fields(plan)
            pictures[name] = encode_animation(name, frames, plan.rendition, fields, source.gamut)
        else:
            pictures[name] = stills.make(plan)
        expected[name] = source.expected(pictures[name].data, plan, first_frame)
    certified_pictures = certified([pictures[name] for name in parameters.names], expected)
    if parameters.size_of:  # an on-demand size needs no facts
        return Output(pictures=certified_pictures)

    hdr_facts = gain_maps.facts(pictures.values())  # may also add notes
    framing = _with_saliency(source.framing, stills.whole(MIN_FRAMING_SIDE))
    facts = _facts(source, stills.smallest, notes)
    if box := parameters.watermark_box:
        facts[WATERMARK_SHARE] = shown_share(box, source.plans[0].region)
    facts |= hdr_facts
    facts[FRAMING] = framing.model_dump(mode="json")
    facts |= _labels(source.upload, parameters.metadata)
    facts[EMBEDDED] = source.upload.embedded
    facts[CREDENTIALS] = source.upload.manifests.read(source.data)
    return Output(pictures=certified_pictures, facts=facts)


def check(
    original: bytes, outputs: Mapping[str, bytes], parameters: ResizeParameters
) -> dict[str, Receipt]:
    """Compare stored renditions with their *original*, and return the receipts."""
    source = _read(original, parameters)
    expected = {}
    for plan in source.plans:
        data = outputs.get(plan.rendition.name)
        if data is None:
            continue
        first_frame = None
        if _keeps_all_frames(source, plan):
            first_frame = source.frames(plan).images[0]
        expected[plan.rendition.name] = source.expected(data, plan, first_frame)
    return receipts(expected)


def find_framing(rendition: bytes, parameters: ResizeParameters) -> Output:
    """Return the fact ``framing`` of a photo whose run has recorded none, or only a part of it.

    *rendition* shows the whole photo.
    """
    framing = parameters.framing
    image = open_noted(rendition, FACE_SEARCH_SIDE if framing else GRAPHIC_SIDE).image
    if framing is None:
        size = displayed_size(rendition)
        framing = Framing(size=size, graphic=is_graphic(image), faces=parameters.faces or None)
    framing = _with_saliency(_with_faces(framing, image), image)
    return Output(facts={FRAMING: framing.model_dump(mode="json")})


def edited_original(original: bytes, edit: PhotoEdit) -> bytes:
    """Return the *edit* of *original* at its full size, made like any other rendition."""
    rendition = RenditionParameters(name=EDITED, longest_side=MAX_SIDE, quality=EDITED_QUALITY)
    if animation.is_animated(original):
        rendition = replace(rendition, format="webp", animation="all")
    parameters = ResizeParameters(sizes=(), renditions=(rendition,), edit=edit)
    return resize(original, parameters).pictures[0].data


@dataclass(frozen=True, slots=True, kw_only=True)
class _Source:
    """The original, decoded and edited, and the plans for its renditions.

    ``displayed`` is its full size in pixels; ``image`` may be smaller. ``highlights`` are those
    of an HDR picture. ``kept`` has the metadata fields that renditions keep.
    """

    data: bytes
    edit: PhotoEdit | None
    displayed: tuple[int, int]
    image: Image.Image
    gamut: Gamut
    highlights: Highlights | None
    notes: Sequence[Note]
    upload: UploadMetadata
    kept: Mapping[str, str]
    reference: Reference
    framing: Framing
    may_be_scaled: bool  # the source of an on-demand size may be a scaled picture already
    sharpen: float
    frame_count: int  # 1 unless a rendition asks for all frames
    plans: Sequence[Framed]

    def expected(self, data: bytes, plan: Framed, first_frame: Image.Image | None) -> Expected:
        """Return what *data*, the rendition of *plan*, must show and contain.

        An animation is compared by its *first_frame*, without the padding.
        """
        reference = self.reference
        region = plan.box
        if first_frame is not None:
            reference = Reference(first_frame)
            is_padded = plan.is_on_ground
            region = plan.box if is_padded else WHOLE  # the frame is cropped, but not padded
        made = Made(data, reference, region, plan.rendition.background)
        return Expected(made, self.upload.metadata, self.fields(plan), self.gamut)

    def frames(self, plan: Framed) -> animation.Frames:
        """Decode the frames of the animation for *plan*, without its padding."""
        photo = plan.photo
        return animation.open_frames(
            self.data, photo.size, photo.region, edit=self.edit, gamut=self.gamut
        )

    def fields(self, plan: Framed) -> Mapping[str, str]:
        is_whole = plan.region == WHOLE and not (self.edit and self.edit.moves_pixels)
        return fitted(self.kept, plan.size, is_whole=is_whole)


def _read(
    original: bytes, parameters: ResizeParameters, texts_file: bytes | None = None
) -> _Source:
    displayed = (parameters.edit or UNEDITED).size(displayed_size(original))
    opened = _open(original, displayed, parameters)
    upload = read_upload(original)
    texts = upload if texts_file is None else read_upload(texts_file)
    framing = parameters.framing or _measure(opened.image, upload, displayed, parameters)
    subject = Subject(focal_point=parameters.focal_point)
    wanted = [with_background_in(opened.gamut, rendition) for rendition in parameters.wanted]
    plans = framed(
        wanted, displayed, subject, opened.image, framing=framing, ratio=parameters.ratio
    )
    if box := parameters.watermark_box:
        # Move each crop so that it does not cut the watermark, but still shows the subject.
        must_show = list(framing.faces or ())
        if subject.focal_point:
            must_show.append((*subject.focal_point, 0, 0))  # a box without width and height
        plans = [
            replace(plan, region=without_cutting(box, plan.region, must_show)) for plan in plans
        ]
    wants_animation = any(plan.rendition.animation == "all" for plan in plans)
    return _Source(
        data=original,
        edit=parameters.edit,
        displayed=displayed,
        image=opened.image,
        gamut=opened.gamut,
        highlights=opened.highlights,
        notes=opened.notes,
        upload=upload,
        kept=texts.fields_to_write(parameters.metadata),
        reference=Reference(opened.image),
        framing=framing,
        may_be_scaled=parameters.size_of is not None,
        sharpen=parameters.sharpen,
        frame_count=animation.frame_count(original) if wants_animation else 1,
        plans=plans,
    )


def _measure(
    image: Image.Image,
    upload: UploadMetadata,
    displayed: tuple[int, int],
    parameters: ResizeParameters,
) -> Framing:
    """Return as much of the framing as the renditions need.

    Unless a rendition is cropped, the search for faces is left to the ``detect`` stage.
    """
    graphic = _is_graphic(image, upload, parameters)
    framing = Framing(size=displayed, graphic=graphic, faces=parameters.faces or None)
    plans = framed(parameters.wanted, displayed, Subject())
    if parameters.focal_point or all(plan.region == WHOLE for plan in plans):
        return framing
    return _with_saliency(_with_faces(framing, image), image)


def _is_graphic(image: Image.Image, upload: UploadMetadata, parameters: ResizeParameters) -> bool:
    if parameters.size_of:  # the source may be a rendition, which is scaled and has no exposure
        return parameters.size_of == "graphic"
    is_from_camera = "exposure_time" in upload.metadata.texts  # an even sky looks like a graphic
    return not is_from_camera and is_graphic(image)


def _with_faces(framing: Framing, image: Image.Image) -> Framing:
    if framing.graphic or framing.faces is not None:
        return framing
    return replace(framing, faces=search_faces(on_grey(image)))


def _with_saliency(framing: Framing, image: Image.Image) -> Framing:
    if framing.graphic or framing.saliency is not None:
        return framing
    return replace(framing, saliency=saliency_profile(image))


class _Stills:
    """Make the still renditions of one photo, from the largest to the smallest."""

    def __init__(self, source: _Source, notes: list[Note], gain_maps: GainMaps) -> None:
        self._source = source
        self._gain_maps = gain_maps
        self._notes = notes
        # Each rendition is made from the next larger one, which costs less.
        self._images = [source.image]
        self._encoded: dict[Any, Picture] = {}

    @property
    def smallest(self) -> Image.Image:
        """The whole photo at the smallest size so far."""
        return self._images[-1]

    def whole(self, min_side: int) -> Image.Image:
        """Return the smallest picture of the whole photo whose longest side reaches *min_side*."""
        large_enough = [image for image in self._images if max(image.size) >= min_side]
        return large_enough[-1] if large_enough else self._images[0]

    def make(self, plan: Framed) -> Picture:
        """Return the rendition of *plan*. If the encoder fails, fall back to PNG and add a note."""
        rendition = plan.rendition
        source = self._source
        image = render(self._images, plan)
        if plan.region == WHOLE and image is not self.smallest:
            self._images.append(image)
        # Several sizes of a small photo are the same picture: encode it once.
        key = image.size, plan.region, rendition.model_dump_json(include=_ENCODING)
        if key not in self._encoded:
            try:
                self._encoded[key] = self._gain_maps.add_to(self._encode(plan, image), plan.region)
            except (OSError, ValueError) as error:  # the encoder failed: keep the other renditions
                raise_if_out_of_memory()
                self._notes.append(Note("format_replaced", f"{rendition.name} is a PNG: {error}"))
                png = replace(rendition, format="png")
                fields = source.fields(plan)
                self._encoded[key] = encode(rendition.name, image, png, fields, source.gamut)
        return replace(self._encoded[key], name=rendition.name)

    def _encode(self, plan: Framed, image: Image.Image) -> Picture:
        """Encode *image*. With the original's pixels, the original limits quality and bytes."""
        rendition = plan.rendition
        source = self._source
        fields = self._source.fields(plan)
        is_resampled = plan.region != WHOLE or image.size != source.displayed
        # The size of the original's file also depends on what a cover hides.
        is_changed = is_resampled or bool(source.edit and source.edit.cover)
        if source.framing.graphic:
            has_soft_edges = is_resampled or source.may_be_scaled
            picture = encode_graphic(
                rendition.name, image, rendition, fields, source.gamut, scaled=has_soft_edges
            )
        else:
            image = self._sharpened(plan, image)
            encoding = rendition if is_changed else no_better_than(source.data, rendition, image)
            picture = encode_photo(rendition.name, image, encoding, fields, source.gamut)
        if is_changed:
            return picture
        return no_larger_than(source.data, picture, image, rendition, fields, source.gamut)

    def _sharpened(self, plan: Framed, image: Image.Image) -> Image.Image:
        """Return a sharpened copy for encoding; smaller renditions are scaled from *image*."""
        source = self._source
        if not source.sharpen:
            return image
        scale = plan.longest_side / max(source.displayed)
        return sharpen(image, source.sharpen, scale)


def _labels(upload: UploadMetadata, wanted: MetadataParameters) -> dict[str, Any]:
    """Return the metadata fields that the status document repeats."""
    fields = upload.metadata.fields
    default_data_mining = wanted.inherited.get(DATA_MINING, wanted.data_mining)
    labels = {
        ORIGIN: upload.origin and upload.origin.model_dump(),
        DATA_MINING: fields.get("data_mining", default_data_mining),
        ALT_TEXT: fields.get("alt_text"),
        HEADLINE: fields.get("headline"),
        CAPTION: fields.get("caption"),
        KEYWORDS: fields["keywords"].split("; ") if "keywords" in fields else None,
    }
    return {name: value for name, value in labels.items() if value}


def _open(original: bytes, displayed: tuple[int, int], parameters: ResizeParameters) -> Opened:
    """Open the photo, no larger than the largest rendition requires."""
    plans = framed(parameters.wanted, displayed, Subject())
    largest = max(plans, key=lambda plan: plan.longest_side)
    decode = partial(
        open_noted,
        original,
        edit=parameters.edit,
        first_frame=parameters.first_frame,
        wide_gamut=parameters.wide_gamut,
    )
    if largest.longest_side >= max(displayed):
        return decode()
    if largest.region == WHOLE:
        return decode(max(largest.size), parameters.tolerance)
    return decode(ceil(largest.longest_side))


def _wants_all_frames(source: _Source, plan: Framed) -> bool:
    """Return whether the original is an animation, and the preset asks for all its frames."""
    return plan.rendition.animation == "all" and source.frame_count != 1


def _keeps_all_frames(source: _Source, plan: Framed) -> bool:
    """Return whether the rendition is animated, for which its frames must fit into memory."""
    return _wants_all_frames(source, plan) and animation.holdable(source.data, plan.size)


def _limit_notes(source: _Source, plan: Framed, *, is_animated: bool) -> list[Note]:
    """Return a note for each limit that makes a rendition less than its preset asks for."""
    name = plan.rendition.name
    notes = []
    if max(plan.size) < max(plan.rendition.size(source.displayed)):
        width, height = plan.size
        limit = f"{width} x {height} pixels, the most that its format can hold"
        notes.append(Note("size_limited", f"{name} has {limit}"))
    if not is_animated and _wants_all_frames(source, plan):
        message = f"{name} shows only the first frame: the animation is too large"
        notes.append(Note("animation_reduced", message))
    return notes


def _facts(source: _Source, smallest: Image.Image, notes: Sequence[Note]) -> dict[str, Any]:
    tiny = shrink(smallest, fit(smallest.size, PLACEHOLDER_SIDE))
    tiny = to_srgb(tiny, source.gamut.profile)  # a profile would triple the placeholder's size
    data = b64encode(encode("placeholder", tiny, PLACEHOLDER).data).decode()
    width, height = source.displayed
    facts: dict[str, Any] = {
        "width": width,
        "height": height,
        "placeholder": f"data:image/webp;base64,{data}",
        EDITED: bool(source.edit),
        ANIMATED: animation.is_animated(source.data),
        TRANSPARENT: is_transparent(source.image),
        GRAPHIC: source.framing.graphic,
        "notes": [asdict(note) for note in notes],
    }
    return {name: value for name, value in facts.items() if value}
