"""Read the colour space and the bit depth that the video stream of a HEIC or AVIF declares.

The decoders know the colour space, but their Python bindings report only the container's. In the
stream it follows many fields of variable length, which these parsers skip. Comments name the fields
as the standards do (ITU-T H.265, 7.3.2.2 and E.2.1; AV1 Bitstream Specification, 5.5).

One call often reads several fields at once. ``bits.read(n) & 1`` then keeps only the last flag, and
``bits.golomb(n)`` returns only the last number.
"""

from contextlib import suppress
from typing import Final

from photo_pipeline.imaging.containers import heif_items, heif_picture
from photo_pipeline.imaging.containers.blocks import DAMAGE, BrokenContainerError
from photo_pipeline.imaging.containers.file_bytes import Data

MAX_HEADER_BYTES: Final = 4096
"""The headers have a few dozen bytes. The limit also ends every loop over a forged count."""
HEVC_SPS: Final = 33
AV1_SEQUENCE_HEADER: Final = 1
CHROMA_444: Final = 3
EXTENDED_SAR: Final = 255
SCALING_LIST_SIZES: Final = 6 * (16,) + 6 * (64,) + 8 * (65,)  # 4x4, 8x8, and larger lists with DC


def read_stream_colour(data: Data) -> tuple[int, int]:
    """Return primaries and transfer (ITU-T H.273) of the main picture, or of its first tile."""
    with suppress(*DAMAGE, KeyError):
        kind, bits = _find_stream_header(data)
        return _hevc_colour(bits) if kind == b"hvcC" else _av1_colour(bits)
    return heif_picture.UNSPECIFIED_COLOUR


def read_av1_depth(data: Data) -> int:
    """Return the bits a channel of an AVIF's main picture, or 8 if they cannot be read."""
    with suppress(*DAMAGE, KeyError):
        _, bits = _find_stream_header(data)
        return _av1_depth(bits)
    return 8


def _find_stream_header(data: Data) -> tuple[bytes, _Bits]:
    """Return the kind of the codec's box, and the header of the main picture or its first tile."""
    metas, _ = heif_picture.read_metas(data)
    boxes = heif_picture.boxes_by_kind(data, metas[-1])
    main = heif_picture.primary_item(data, boxes[b"pitm"])
    references = heif_items.read_references(data, boxes[b"iref"]) if b"iref" in boxes else {}
    item = references.get((b"dimg", main), (main,))[0]  # the first tile, if there are tiles
    for box in heif_items.read_properties(data, boxes[b"iprp"], item):
        if box.kind == b"hvcC":
            return box.kind, _find_sps(_Bits(data, box.start, box.end))
        if box.kind == b"av1C":
            extents = heif_items.read_locations(data, boxes)[item]
            return box.kind, _find_sequence_header(_Bits(data, *extents[0]))
    raise BrokenContainerError("the picture has no known codec")


class _Bits:
    """Read numbers from a header, most significant bit first."""

    def __init__(self, data: Data, start: int, end: int) -> None:
        header = data[start : min(end, start + MAX_HEADER_BYTES)]
        self._value = int.from_bytes(header, "big")
        self._left = 8 * len(header)

    def read(self, count: int = 1) -> int:
        self._left -= count
        if self._left < 0:
            raise BrokenContainerError("a header is truncated")
        mask = (1 << count) - 1
        return (self._value >> self._left) & mask

    def golomb(self, count: int = 1) -> int:
        """Read *count* Exp-Golomb codes, and return the last."""
        value = 0
        for _ in range(count):
            zeros = 0
            while not self.read():
                zeros += 1
            value = (1 << zeros) - 1 + self.read(zeros)
        return value


def _find_sps(bits: _Bits) -> _Bits:
    """Return the sequence parameter set in the box ``hvcC`` (ISO/IEC 14496-15, 8.3.3.1)."""
    bits.read(8 * 22)  # the fixed fields before the arrays of NAL units
    for _ in range(bits.read(8)):  # numOfArrays
        kind = bits.read(8) & 0x3F  # NAL_unit_type
        for _ in range(bits.read(16)):  # numNalus
            size = bits.read(16)
            unit = bits.read(8 * size).to_bytes(size, "big")
            if kind == HEVC_SPS:
                unescaped = unit.replace(b"\0\0\3", b"\0\0")  # drop emulation prevention bytes
                return _Bits(unescaped, start=2, end=size)  # skip the unit's header
    raise BrokenContainerError("no sequence parameter set")


def _hevc_colour(bits: _Bits) -> tuple[int, int]:
    sub_layers = (bits.read(8) >> 1) & 0b111  # sps_max_sub_layers_minus1
    bits.read(96)  # profile_tier_level
    layer_flags = [bits.read(2) for _ in range(8 if sub_layers else 0)]  # profile and level flags
    for flags in layer_flags[:sub_layers]:
        profile_bits = 88 if flags & 0b10 else 0
        level_bits = 8 if flags & 0b01 else 0
        bits.read(profile_bits + level_bits)
    chroma_format = bits.golomb(2)  # id, chroma_format_idc
    if chroma_format == CHROMA_444:
        bits.read()  # separate_colour_plane_flag
    bits.golomb(2)  # size
    bits.golomb(4 if bits.read() else 0)  # conformance window
    order_bits = bits.golomb(3) + 4  # bit depths, log2_max_pic_order_cnt_lsb_minus4
    ordered_layers = 1 + sub_layers if bits.read() else 1  # sub_layer_ordering_info_present_flag
    bits.golomb(3 * ordered_layers + 6)  # sub-layer ordering, block sizes
    if bits.read() and bits.read():  # scaling_list_enabled, scaling_list_data_present
        _skip_scaling_lists(bits)
    if bits.read(3) & 1:  # amp, sample_adaptive_offset, pcm
        bits.read(8)  # PCM bit depths
        bits.golomb(2)  # PCM block sizes
        bits.read()  # pcm_loop_filter_disabled_flag
    _skip_short_term_references(bits)
    if bits.read():  # long-term references
        references = bits.golomb()
        bits.read(references * (order_bits + 1))
    bits.read(2)  # temporal_mvp, strong_intra_smoothing
    has_vui = bits.read()
    return _vui_colour(bits) if has_vui else heif_picture.UNSPECIFIED_COLOUR


def _vui_colour(bits: _Bits) -> tuple[int, int]:
    """Read primaries and transfer from the video usability information (VUI) of HEVC."""
    if bits.read() and bits.read(8) == EXTENDED_SAR:  # aspect_ratio_info
        bits.read(32)  # sar_width, sar_height
    if bits.read():  # overscan_info_present_flag
        bits.read()
    if bits.read() and bits.read(5) & 1:  # video_signal_type, colour_description_present_flag
        return bits.read(8), bits.read(8)
    return heif_picture.UNSPECIFIED_COLOUR


def _skip_scaling_lists(bits: _Bits) -> None:
    for coefficients in SCALING_LIST_SIZES:
        bits.golomb(coefficients if bits.read() else 1)  # a whole list, or a reference to one


def _skip_short_term_references(bits: _Bits) -> None:
    pictures = 0
    for index in range(bits.golomb()):
        if index and bits.read():  # predicted from the set before
            bits.read()  # delta_rps_sign
            bits.golomb()  # abs_delta_rps_minus1
            # Count the pictures with used_by_curr_pic_flag or, failing that, use_delta_flag.
            pictures = sum(bits.read() or bits.read() for _ in range(pictures + 1))
            continue
        pictures = bits.golomb() + bits.golomb()  # num_negative_pics, num_positive_pics
        for _ in range(pictures):
            bits.golomb()  # delta_poc
            bits.read()  # used_by_curr_pic_flag


def _find_sequence_header(bits: _Bits) -> _Bits:
    """Skip AV1 packets (OBUs) up to the content of the sequence header (5.3)."""
    while True:
        head = bits.read(8)  # a zero bit, 4 bits of type, then 3 flags
        if head & 0b100:  # obu_extension_flag
            bits.read(8)
        max_size_bits = 56 if head & 0b10 else 0  # obu_has_size_field
        size = 0
        for shift in range(0, max_size_bits, 7):  # LEB128
            more = bits.read()
            part = bits.read(7)
            size |= part << shift
            if not more:
                break
        if head >> 3 == AV1_SEQUENCE_HEADER:
            return bits
        bits.read(8 * size)


def _av1_colour(bits: _Bits) -> tuple[int, int]:
    _av1_depth(bits)
    if bits.read():  # color_description_present_flag
        return bits.read(8), bits.read(8)
    return heif_picture.UNSPECIFIED_COLOUR


def _av1_depth(bits: _Bits) -> int:
    """Read the sequence header up to its colour description, and return the bit depth."""
    profile = bits.read(3)
    is_reduced = bits.read(2) & 1  # reduced_still_picture_header
    if is_reduced:
        bits.read(5)  # level
    else:
        _skip_operating_points(bits)
    width_bits = bits.read(4) + 1
    height_bits = bits.read(4) + 1
    bits.read(width_bits + height_bits)  # width and height
    if not is_reduced and bits.read():  # frame ids
        bits.read(7)
    bits.read(3)  # superblocks, intra filters
    if not is_reduced:
        has_order_hints = bits.read(5) & 1  # four other tools, then enable_order_hint
        bits.read(2 if has_order_hints else 0)  # jnt_comp, ref_frame_mvs
        has_screen_tools = bits.read() or bits.read()  # chosen per frame, or else forced on
        if has_screen_tools and not bits.read():  # seq_choose_integer_mv
            bits.read()  # seq_force_integer_mv
        bits.read(3 if has_order_hints else 0)  # order_hint_bits
    bits.read(3)  # superres, cdef, restoration
    depth = 10 if bits.read() else 8  # high_bitdepth
    if depth > 8 and profile > 1 and bits.read():  # noqa: PLR2004  # twelve_bit
        depth = 12
    bits.read(0 if profile == 1 else 1)  # mono_chrome
    return depth


def _skip_operating_points(bits: _Bits) -> None:
    delay_bits = 0
    if bits.read():  # timing_info
        bits.read(64)  # num_units_in_display_tick, time_scale
        if bits.read():  # equal_picture_interval
            bits.golomb()  # num_ticks_per_picture
        if bits.read():  # decoder_model_info
            delay_bits = bits.read(5) + 1
            bits.read(42)  # num_units_in_decoding_tick, and two more lengths
    has_display_delay = bits.read()
    for _ in range(bits.read(5) + 1):  # operating_points_cnt_minus_1
        bits.read(12)  # operating_point_idc
        if bits.read(5) >> 3:  # level, which has a tier from level 4 on
            bits.read()
        if delay_bits and bits.read():  # operating_parameters_info
            bits.read(2 * delay_bits + 1)
        if has_display_delay and bits.read():
            bits.read(4)  # initial_display_delay_minus_1
