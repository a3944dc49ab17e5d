"""Renditions defined by tables: boxes, formats, crops, animations."""

import io
import itertools
from functools import cache
from typing import Any

import pytest
from PIL import Image, ImageDraw
from pydantic import ValidationError

from photo_pipeline.detectors.faces_to_show import search_faces
from photo_pipeline.domain.presets.rendition import RenditionParameters
from photo_pipeline.domain.values.stage import Output, Subject
from photo_pipeline.imaging.decode import animation
from photo_pipeline.imaging.decode.animation import open_frames
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.resize import framing
from photo_pipeline.pipeline.stages import resize as stage
from photo_pipeline.pipeline.stages.resize import STAGE, ResizeParameters, resize
from photo_pipeline.pipeline.transforms import resize as transforms_resize
from support.paths import SAMPLES
from support.pictures import gaussian_noise, raw_png, save

PHOTO = (900, 600)


def one(**fields: Any) -> RenditionParameters:
    return RenditionParameters.model_validate({"name": "x", **fields})


def run(data: bytes, *renditions: dict[str, Any], **parameters: Any) -> Output:
    tables = [{"name": f"r{number}", **table} for number, table in enumerate(renditions)]
    chosen = ResizeParameters.model_validate({"sizes": [], "renditions": tables, **parameters})
    return resize({"original": data}, chosen)


def opened(data: bytes) -> Image.Image:
    image = Image.open(io.BytesIO(data))
    image.load()
    return image


def coloured(size: tuple[int, int] = PHOTO) -> Image.Image:
    """Return a picture of three vertical stripes: red, green, blue."""
    image = Image.new("RGB", size, (0, 160, 0))
    third = size[0] // 3
    image.paste((200, 0, 0), (0, 0, third, size[1]))
    image.paste((0, 0, 200), (size[0] - third, 0, size[0], size[1]))
    return image


@cache
def coffee() -> bytes:
    with Image.open(SAMPLES / "coffee-gps.jpg") as photo:
        return raw_png(photo.convert("RGB").resize(PHOTO))


def channel(image: Image.Image, at: tuple[int, int]) -> int:
    pixel = image.convert("RGB").getpixel(at)
    assert isinstance(pixel, tuple)
    return pixel.index(max(pixel))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("table", "size"),
    [
        ({"longest_side": 300}, (300, 200)),
        ({"longest_side": 2000}, PHOTO),
        ({"longest_side": 1800, "enlarge": True}, (1800, 1200)),
        ({"width": 450}, (450, 300)),
        ({"height": 300}, (450, 300)),
        ({"width": 450, "height": 100}, (150, 100)),
        ({"width": 3000, "height": 100}, (150, 100)),
        ({"width": 5000, "height": 5000}, PHOTO),
        ({"width": 200, "height": 200, "fit": "fill"}, (200, 200)),
        ({"width": 600, "height": 100, "fit": "fill"}, (600, 100)),
        ({"width": 1800, "height": 600, "fit": "fill"}, (900, 300)),
        ({"width": 1000, "height": 1000, "fit": "fill"}, (600, 600)),
        ({"width": 1000, "height": 1000, "fit": "fill", "enlarge": True}, (1000, 1000)),
        ({"width": 1, "height": 10000, "fit": "fill"}, (1, 600)),
    ],
)
def test_a_table_gives_the_size(table: dict[str, Any], size: tuple[int, int]) -> None:
    assert one(**table).size(PHOTO) == size
    (picture,) = run(coffee(), table).pictures
    assert (picture.width, picture.height) == opened(picture.data).size == size


@pytest.mark.parametrize(
    ("table", "message"),
    [
        ({}, "either longest_side"),
        ({"longest_side": 10, "width": 10}, "either longest_side"),
        ({"width": 10, "fit": "fill"}, "needs width and height"),
        ({"longest_side": 10, "fit": "fill"}, "needs width and height"),
        ({"longest_side": 0}, "longest_side"),
        ({"longest_side": 10_001}, "longest_side"),
        ({"longest_side": 10, "animation": "all"}, "webp"),
        ({"longest_side": 10, "format": "gif"}, "format"),
        ({"longest_side": 10, "quality": 96}, "quality"),
        ({"longest_side": 10, "background": "rde"}, "background"),
        ({"longest_side": 10, "effort": 10}, "effort"),
        ({"longest_side": 10, "name": "original"}, "reserved for the upload"),
        ({"longest_side": 10, "name": "../x"}, "name"),
        ({"longest_side": 10, "colour": 1}, "colour"),
    ],
)
def test_a_wrong_table_is_refused(table: dict[str, Any], message: str) -> None:
    with pytest.raises(ValidationError, match=message):
        one(**table)


def test_names_must_be_unique() -> None:
    with pytest.raises(ValidationError, match="needs its own name"):
        ResizeParameters.model_validate({"renditions": [{"name": "640", "width": 9}]})


def test_sizes_and_tables_can_be_combined() -> None:
    parameters = ResizeParameters.model_validate(
        {"sizes": [640], "renditions": [{"name": "card", "width": 99}]}
    )
    assert STAGE.writes(parameters) == ("640", "card")


def test_parameters_of_an_earlier_version_are_accepted() -> None:
    stored = {"sizes": [2048, 640], "quality": 70}
    parameters = ResizeParameters.model_validate(stored)
    assert STAGE.writes(parameters) == ("2048", "640")
    assert {rendition.quality for rendition in parameters.wanted} == {70}


@pytest.mark.parametrize(
    ("format_", "pillow"), [("jpeg", "JPEG"), ("png", "PNG"), ("webp", "WEBP"), ("avif", "AVIF")]
)
def test_every_format_is_written_with_the_same_colours(format_: str, pillow: str) -> None:
    (picture,) = run(save(coloured()), {"longest_side": 300, "format": format_}).pictures
    image = opened(picture.data)
    assert (picture.format, image.format) == (format_, pillow)
    assert [channel(image, (x, 100)) for x in (50, 150, 250)] == [0, 1, 2]


@pytest.mark.parametrize("format_", ["png", "webp", "avif"])
def test_transparency_is_kept_in_formats_that_have_it(format_: str) -> None:
    cut = coloured().convert("RGBA")
    cut.paste((0, 0, 0, 0), (0, 0, 300, 600))
    (picture,) = run(save(cut), {"longest_side": 300, "format": format_}).pictures
    image = opened(picture.data).convert("RGBA")
    assert image.getpixel((50, 100))[3] < 10
    assert image.getpixel((150, 100))[3] > 245


@pytest.mark.parametrize("format_", ["png", "webp", "avif"])
def test_colours_of_erased_pixels_are_removed(format_: str) -> None:
    """Editors make erased pixels transparent, but keep their colours."""
    erased = coloured().convert("RGBA")
    alpha = Image.new("L", PHOTO, 255)
    alpha.paste(0, (600, 0, 900, 600))
    erased.putalpha(alpha)
    (picture,) = run(save(erased), {"longest_side": 900, "format": format_}).pictures
    hidden = opened(picture.data).convert("RGBA").convert("RGB").crop((640, 0, 900, 600))
    assert max(hidden.getchannel("B").tobytes()) < 20


@pytest.mark.parametrize(("background", "expected"), [("#ffffff", 255), ("#000000", 0)])
def test_a_jpeg_has_the_chosen_background(background: str, expected: int) -> None:
    cut = Image.new("RGBA", PHOTO, (0, 0, 0, 0))
    cut.paste((200, 0, 0, 255), (450, 0, 900, 600))
    table = {"longest_side": 300, "format": "jpeg", "background": background}
    image = opened(run(save(cut), table).pictures[0].data)
    pixel = image.getpixel((50, 100))
    assert isinstance(pixel, tuple)
    assert all(abs(value - expected) < 4 for value in pixel)
    assert channel(image, (250, 100)) == 0


def test_progressive_chroma_and_effort_are_applied() -> None:
    noisy = gaussian_noise((400, 300), 80).convert("RGB")
    plain, progressive, dense, small = run(
        save(noisy),
        {"longest_side": 400, "format": "jpeg"},
        {"longest_side": 400, "format": "jpeg", "progressive": True},
        {"longest_side": 400, "format": "jpeg", "chroma": "4:4:4"},
        {"longest_side": 400, "format": "jpeg", "effort": 9},
    ).pictures
    assert "progressive" not in opened(plain.data).info
    assert opened(progressive.data).info["progressive"]
    assert opened(dense.data).layer[0][1:3] == (1, 1)
    assert len(small.data) < len(plain.data)


@pytest.mark.slow
@pytest.mark.parametrize(("format_", "slow"), [("webp", 9), ("avif", 5), ("png", 9)])
def test_effort_makes_files_smaller(format_: str, slow: int) -> None:
    image = Image.linear_gradient("L").resize((400, 300)).convert("RGB")
    ImageDraw.Draw(image).ellipse((50, 50, 250, 200), fill=(200, 30, 60), outline="white")
    fast, small = run(
        save(image),
        {"longest_side": 400, "format": format_, "effort": 0},
        {"longest_side": 400, "format": format_, "effort": slow},
    ).pictures
    assert len(small.data) < len(fast.data)


def test_renditions_are_deterministic() -> None:
    tables = [{"longest_side": 300, "format": name} for name in ("jpeg", "png", "webp", "avif")]
    tables += [{"width": 100, "height": 100, "fit": "fill"}]
    assert run(save(coloured()), *tables) == run(save(coloured()), *tables)


def test_a_crop_contains_the_focal_point() -> None:
    table = {"width": 200, "height": 600, "fit": "fill"}
    for x, stripe in ((0.05, 0), (0.5, 1), (0.95, 2)):
        (picture,) = run(save(coloured()), table, focal_point=[x, 0.5]).pictures
        image = opened(picture.data)
        assert {channel(image, (at, 300)) for at in (20, 100, 180)} == {stripe}


def test_subject_is_added_only_for_cropped_renditions(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(stage.models, "can_find_faces", lambda: True)
    subject = Subject(focal_point=(0.2, 0.3), faces=((0.1, 0.1, 0.2, 0.2),))
    whole = ResizeParameters()
    assert STAGE.for_photo(whole, subject) == whole, "the recipe without crops is unchanged"
    table = {"name": "card", "width": 10, "height": 10, "fit": "fill"}
    cut = STAGE.for_photo(ResizeParameters.model_validate({"renditions": [table]}), subject)
    assert (cut.focal_point, cut.faces) == (subject.focal_point, ())
    preset = ResizeParameters.model_validate({"renditions": [table], "focal_point": [0.5, 0.5]})
    assert STAGE.for_photo(preset, Subject()).focal_point == (0.5, 0.5)
    assert STAGE.for_photo(preset, subject).focal_point == subject.focal_point
    monkeypatch.setattr(stage.models, "can_find_faces", lambda: False)
    assert STAGE.for_photo(preset, subject).faces == subject.faces, "those of an earlier run"


SHARE = {"name": "share", "width": 600, "height": 315, "fit": "fill"}


@pytest.mark.slow
def test_a_crop_shows_the_head_of_a_person() -> None:
    data = (SAMPLES / "astronaut.jpg").read_bytes()
    (picture,) = run(data, SHARE).pictures
    ((_, top, _, height),) = search_faces(opened(picture.data))
    assert top > 0.4 * height, "with hair"
    assert top + height < 0.9
    (given,) = run(data, SHARE, focal_point=[0.5, 0.9]).pictures
    assert search_faces(opened(given.data)) == (), "a focal point overrides faces"


@pytest.mark.parametrize("others", [{}, {"focal_point": [0.5, 0.5]}])
def test_faces_are_searched_only_for_crops(
    others: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(transforms_resize, "search_faces", pytest.fail)
    data = save(coloured(), "JPEG")
    run(data, SHARE if others else {"longest_side": 50}, **others)
    run(
        data, {"width": PHOTO[0] // 10, "height": PHOTO[1] // 10, "fit": "fill"}
    )  # cuts off nothing


@pytest.mark.parametrize("orientation", [3, 6, 8])
def test_a_crop_is_cut_from_the_upright_picture(orientation: int) -> None:
    exif = Image.Exif()
    exif[0x0112] = orientation
    undo = {
        3: Image.Transpose.ROTATE_180,
        6: Image.Transpose.ROTATE_90,
        8: Image.Transpose.ROTATE_270,
    }
    data = save(coloured().transpose(undo[orientation]), "JPEG", exif=exif)
    table = {"width": 200, "height": 600, "fit": "fill"}
    (picture,) = run(data, table, focal_point=[0.9, 0.5]).pictures
    assert channel(opened(picture.data), (100, 300)) == 2


@pytest.mark.parametrize(
    ("table", "size"),
    [
        ({"longest_side": 400}, (1000, 100)),
        ({"longest_side": 200}, (500, 50)),
        ({"width": 400}, (400, 40)),
        ({"height": 40}, (400, 40)),
    ],
)
def test_only_the_longest_side_may_be_exceeded(
    table: dict[str, int], size: tuple[int, int]
) -> None:
    (picture,) = run(save(coloured((1000, 100)), "JPEG"), table).pictures
    assert (picture.width, picture.height) == size


# --- the tolerance -----------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize(
    ("stored", "tolerance", "expected"),
    [
        ((2000, 1500), 0.05, (1000, 750)),  # half of it, 2.3 % below 1024
        ((2000, 1500), 0.0, (1024, 768)),
        ((2000, 1500), 0.02, (1024, 768)),
        ((2048, 1536), 0.05, (1024, 768)),
        ((1946, 1460), 0.05, (973, 730)),
        ((1944, 1460), 0.05, (1024, 769)),  # half of it is too small
        ((2001, 1501), 0.05, (1000, 750)),
        ((2000, 150), 0.05, (2000, 150)),  # its shorter side decides
        ((1010, 700), 0.05, (1010, 700)),
    ],
)
def test_largest_rendition_may_use_the_reduced_jpeg_size(
    stored: tuple[int, int], tolerance: float, expected: tuple[int, int]
) -> None:
    data = save(Image.radial_gradient("L").resize(stored).convert("RGB"), "JPEG")
    parameters = ResizeParameters(sizes=(1024, 512), tolerance=tolerance)
    large, small = resize({"original": data}, parameters).pictures
    assert (large.width, large.height) == opened(large.data).size == expected
    assert small.width == 512 or small.height == 128


def test_sizes_are_exact_by_default() -> None:
    data = save(coloured((1008, 756)), "JPEG")
    (picture,) = resize({"original": data}, ResizeParameters(sizes=(512,))).pictures
    assert opened(picture.data).size == (512, 384)


@pytest.mark.slow
def test_filled_box_is_exact_despite_tolerance() -> None:
    data = save(coloured((2000, 1500)), "JPEG")
    box = {"name": "box", "width": 1024, "height": 1024, "fit": "fill"}
    parameters = ResizeParameters(sizes=(), renditions=[box], tolerance=0.05)
    (picture,) = resize({"original": data}, parameters).pictures
    assert opened(picture.data).size == (1024, 1024)


# --- animations --------------------------------------------------------------------------------


def animated(format_: str = "GIF", frames: int = 3, **options: Any) -> bytes:
    images = [Image.new("RGB", (60, 40), colour) for colour in ("red", "lime", "blue")]
    shown = list(itertools.islice(itertools.cycle(images), frames))
    chosen = {"duration": 80, "loop": 0, **options}
    return save(shown[0], format_, save_all=True, append_images=shown[1:], **chosen)


@pytest.mark.parametrize("format_", ["GIF", "WEBP", "PNG", "AVIF"])
def test_an_animation_gives_its_first_frame_or_all_frames(format_: str) -> None:
    still, moving = run(
        animated(format_),
        {"longest_side": 30},
        {"longest_side": 30, "format": "webp", "animation": "all"},
    ).pictures
    assert getattr(opened(still.data), "n_frames", 1) == 1
    assert (still.moving, moving.moving) == (False, True)
    assert channel(opened(still.data), (15, 10)) == 0
    image = opened(moving.data)
    assert (image.size, image.n_frames) == ((30, 20), 3)
    for number in range(3):
        image.seek(number)
        image.load()
        assert channel(image, (15, 10)) == number
        assert image.info["duration"] == 80
    assert image.info["loop"] == 0


def gif_with_loop(name: bytes, repeats: int) -> bytes:
    data = animated("GIF", loop=repeats)
    return data.replace(b"NETSCAPE2.0", name)


@pytest.mark.parametrize(
    ("data", "plays"),
    [
        (gif_with_loop(b"NETSCAPE2.0", 1), 2),
        (gif_with_loop(b"NETSCAPE2.0", 0), 0),
        (gif_with_loop(b"NETSCAPE2.0", 0xFFFF), 0xFFFF),  # a WebP counts no further
        (gif_with_loop(b"ANIMEXTS1.0", 4), 5),  # its other name
        (gif_with_loop(b"SOMETHING 1", 4), 1),
        (animated("WEBP", loop=2), 2),
        (animated("PNG", loop=2), 2),
        (animated("PNG", loop=100_000), 0xFFFF),
    ],
)
def test_animation_keeps_its_loop_count(data: bytes, plays: int) -> None:
    """A GIF counts repeats after the first play, a PNG and a WebP count plays; 0 is forever."""
    (moving,) = run(data, {"longest_side": 30, "format": "webp", "animation": "all"}).pictures
    header = moving.data.index(b"ANIM")  # RFC 9649, 2.7.1.1
    assert int.from_bytes(moving.data[header + 12 : header + 14], "little") == plays


def test_an_animation_is_cropped_like_a_still() -> None:
    table = {"width": 20, "height": 20, "fit": "fill", "format": "webp", "animation": "all"}
    image = opened(run(animated(), table).pictures[0].data)
    assert (image.size, image.n_frames) == ((20, 20), 3)


def test_frames_with_disposal_look_as_in_browsers() -> None:
    canvas = Image.new("P", (60, 40), 0)
    canvas.putpalette([255, 0, 0, 0, 255, 0, 0, 0, 255])
    dot = canvas.copy()
    dot.paste(1, (10, 10, 30, 30))
    data = save(
        canvas, "GIF", save_all=True, append_images=[dot, canvas], duration=[100, 100, 100],
        disposal=[1, 3, 2], loop=0,
    )  # fmt: skip
    table = {"longest_side": 60, "format": "webp", "animation": "all", "quality": 95}
    image = opened(run(data, table).pictures[0].data)
    image.seek(1)
    image.load()
    assert (channel(image, (20, 20)), channel(image, (50, 35))) == (1, 0)


def gif_frame(colour: int, left: int, disposal: int) -> bytes:
    """Return 4 x 4 pixels of one colour, without transparency."""
    image = Image.new("P", (4, 4), colour)
    image.putpalette([255, 0, 0, 0, 255, 0, 0, 0, 255])
    body = save(image, "GIF", optimize=False)[25:-1]  # behind the screen and its four colours
    control = b"!\xf9\4" + bytes([disposal << 2, 9, 0, 0, 0])
    return control + body[:1] + bytes([left]) + body[2:]


def test_frames_of_a_gif_have_a_transparent_background() -> None:
    """As in browsers: areas that no frame covers, or that one has cleared, are transparent."""
    screen = b"GIF89a\x0c\0\4\0\x81\0\0" + bytes([255, 0, 0, 0, 255, 0, 0, 0, 255, 0, 0, 0])
    frames = [gif_frame(0, 0, 2), gif_frame(1, 4, 1), gif_frame(2, 8, 0)]
    data = screen + b"".join(frames) + b";"
    shown = open_frames(data, (12, 4)).images
    assert [[image.getpixel((x, 2)) for x in (2, 6, 10)] for image in shown] == [
        [(255, 0, 0, 255), (0, 0, 0, 0), (0, 0, 0, 0)],
        [(0, 0, 0, 0), (0, 255, 0, 255), (0, 0, 0, 0)],
        [(0, 0, 0, 0), (0, 255, 0, 255), (0, 0, 255, 255)],
    ]
    assert open_upright(data).tobytes() == shown[0].tobytes()


def test_apng_disposal_restores_the_previous_frame() -> None:
    """Disposal 2: the next frame is drawn on the picture before the removed one."""
    background = Image.new("RGBA", (12, 4), "red")
    first, second = background.copy(), background.copy()
    first.paste("lime", (0, 0, 4, 4))
    second.paste("blue", (8, 0, 12, 4))
    data = save(
        background, "PNG", save_all=True, append_images=[first, second], disposal=[0, 2, 0], blend=1
    )
    for image, frame in zip(
        open_frames(data, (12, 4)).images, (background, first, second), strict=True
    ):
        assert image.tobytes() == frame.convert(image.mode).tobytes()


def test_too_long_an_animation_becomes_a_still_with_a_note(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(animation, "MAX_FRAMES", 2)
    output = run(animated(), {"longest_side": 30, "format": "webp", "animation": "all"})
    assert getattr(opened(output.pictures[0].data), "n_frames", 1) == 1
    (note,) = output.facts["notes"]
    assert note["code"] == "animation_reduced"
    assert "r0" in note["message"]


def test_a_still_with_animation_all_is_a_still() -> None:
    table = {"longest_side": 300, "format": "webp", "animation": "all"}
    output = run(save(coloured()), table)
    assert "notes" not in output.facts
    assert getattr(opened(output.pictures[0].data), "n_frames", 1) == 1


def test_the_default_image_of_an_animated_png_is_no_frame() -> None:
    frames = [Image.new("RGB", (60, 40), colour) for colour in ("red", "lime", "blue")]
    data = save(frames[0], "PNG", save_all=True, append_images=frames[1:], default_image=True)
    table = {"longest_side": 60, "format": "webp", "animation": "all"}
    image = opened(run(data, table).pictures[0].data)
    assert image.n_frames == 2
    assert channel(image, (30, 20)) == 1


@pytest.mark.parametrize(
    ("logo", "wanted", "background"),
    [
        ("white", "#ffffff", "dark"),
        ("black", "#ffffff", "white"),
        ("#f4f6ff", "#ffffff", "dark"),
        ("black", "#101010", "white"),
        ("red", "#ffffff", "white"),
        ("#0000", "#101010", "dark"),
    ],
)
def test_transparent_logo_is_visible_on_its_background(
    logo: str, wanted: str, background: str
) -> None:
    image = Image.new("RGBA", (400, 300))
    ImageDraw.Draw(image).rectangle((195, 60, 205, 240), fill=logo)
    share = SHARE | {"format": "jpeg", "background": wanted}
    (picture,) = run(save(image, "PNG"), share).pictures
    corner = opened(picture.data).convert("L").getpixel((3, 3))
    assert isinstance(corner, int)
    assert {"dark": corner < 60, "white": corner > 250}[background]


def test_background_is_measured_once_for_all_renditions(monkeypatch: pytest.MonkeyPatch) -> None:
    """It takes a tenth of a second for a large picture."""
    measured: list[str] = []
    monkeypatch.setattr(framing, "ground", lambda _, colour: measured.append(colour) or colour)
    run(save(Image.new("RGBA", (60, 40)), "PNG"), {"longest_side": 60}, {"longest_side": 30})
    assert measured == ["#ffffff"]


@pytest.mark.slow
@pytest.mark.parametrize("size", [(800, 600), (600, 800), (300, 1200), (1300, 200)])
@pytest.mark.parametrize("transparent", [False, True])
def test_graphics_are_padded_not_cropped(size: tuple[int, int], transparent: bool) -> None:
    """Text may be anywhere in them, so nothing may be cut off."""
    background = (0, 0, 0, 0) if transparent else (250, 220, 160, 255)
    image = Image.new("RGBA", size, background)
    right, bottom = size[0] - 1, size[1] - 1
    ImageDraw.Draw(image).polygon([(10, 10), (right - 10, 10), (right - 10, bottom - 10)], "blue")
    (picture,) = run(save(image, "PNG"), SHARE).pictures
    shown = opened(picture.data).convert("RGBA")
    assert picture.width / picture.height == pytest.approx(600 / 315, rel=0.01)
    assert shown.getpixel((0, 0)) == shown.getpixel((picture.width - 1, 0)) == background
    blue = shown.getchannel("B" if transparent else "R").point(lambda v: 255 * (v < 100))
    if transparent:
        blue = shown.getchannel("A").point(lambda v: 255 * (v > 127))
    left, top, right, bottom = blue.getbbox() or ()
    width, height = size[0] - 20, size[1] - 20
    assert (right - left) / (bottom - top) == pytest.approx(width / height, rel=0.05)


def test_full_page_screenshot_is_cropped_to_its_top() -> None:
    """The whole page would be an illegible strip of 26 pixels."""
    image = Image.new("RGB", (500, 6000), "white")
    draw = ImageDraw.Draw(image)
    draw.rectangle((20, 20, 480, 120), fill="blue")  # the headline
    for top in range(200, 6000, 40):
        draw.rectangle((20, top, 480, top + 12), fill="black")
    (picture,) = run(save(image, "PNG"), SHARE).pictures
    headline = opened(picture.data).convert("RGB").crop((0, 0, picture.width, picture.height // 2))
    left, _, right, _ = headline.point(lambda v: 255 * (v < 128)).getchannel("R").getbbox() or ()
    assert (right - left) / picture.width == pytest.approx(460 / 500, abs=0.02)
    assert channel(headline, (picture.width // 2, picture.height // 5)) == 2


def test_animated_graphic_is_padded() -> None:
    """A banner whose text changes: in each frame, the first and the last letter are there."""
    frames = []
    for colour in ("red", "lime", "blue"):
        frame = Image.new("RGB", (900, 200), "white")
        ImageDraw.Draw(frame).rectangle((10, 80, 40, 120), fill=colour)
        ImageDraw.Draw(frame).rectangle((860, 80, 890, 120), fill=colour)
        frames.append(frame)
    data = save(frames[0], "GIF", save_all=True, append_images=frames[1:], duration=80)
    square = {"width": 450, "height": 450, "fit": "fill", "format": "webp", "animation": "all"}
    (picture,) = run(data, square).pictures
    moving = opened(picture.data)
    assert (moving.size, moving.n_frames) == ((450, 450), 3)
    for number in range(3):
        moving.seek(number)
        assert [channel(moving, position) for position in ((12, 225), (437, 225))] == [number] * 2
        assert min(moving.convert("RGB").getpixel((225, 5))) > 250


def test_still_graphic_is_padded_also_with_animation_all() -> None:
    image = Image.new("RGB", (900, 200), "white")
    ImageDraw.Draw(image).rectangle((20, 40, 880, 160), fill="blue")
    share = SHARE | {"format": "webp"}
    whole, same = run(
        save(image, "PNG"), share, share | {"name": "all", "animation": "all"}
    ).pictures
    assert whole.data == same.data


@pytest.mark.parametrize(
    ("box", "size"), [((150, 450), (150, 450)), ((480, 480), (480, 480)), ((900, 900), (600, 600))]
)
def test_padded_graphic_is_as_large_as_possible(
    box: tuple[int, int], size: tuple[int, int]
) -> None:
    image = Image.new("RGB", (600, 200), "white")
    ImageDraw.Draw(image).rectangle((0, 50, 599, 150), fill="blue")
    output = run(save(image, "PNG"), {"width": box[0], "height": box[1], "fit": "fill"})
    (picture,) = output.pictures
    assert (picture.width, picture.height) == size
    middle = opened(picture.data).convert("RGB").crop((0, size[1] // 2, size[0], size[1] // 2 + 1))
    assert middle.getcolors() == [(size[0], (0, 0, 255))]
    assert "notes" not in output.facts


def test_all_sizes_of_a_graphic_have_the_same_padding() -> None:
    """A smaller copy of fine stripes has a mixed colour at its edges."""
    image = Image.new("RGB", (300, 200), "red")
    for column in range(0, 300, 2):
        image.paste("lime", (column, 0, column + 1, 200))
    sizes = [{"width": side, "height": side, "fit": "fill"} for side in (200, 90, 61, 34, 23)]
    pictures = run(save(image, "PNG"), {"longest_side": 131}, *sizes).pictures[1:]
    corners = {opened(picture.data).convert("RGB").getpixel((1, 1)) for picture in pictures}
    assert corners == {(0, 255, 0)}


def test_padding_has_a_colour_of_the_picture() -> None:
    colours = [(255, 0, 0), (255, 255, 0), (0, 0, 255), (0, 255, 0)]
    image = Image.new("RGB", (600, 600))
    for position, colour in enumerate(colours):
        image.paste(colour, (position % 2 * 300, position // 2 * 300, 600, 600))
    (picture,) = run(save(image, "PNG"), SHARE).pictures
    assert opened(picture.data).convert("RGB").getpixel((0, 0)) in colours


def test_padding_of_a_cut_out_graphic_is_transparent() -> None:
    image = Image.merge("RGB", [gaussian_noise((300, 300), 90)] * 3).convert("RGBA")
    image.putalpha(0)  # which leaves various colours at the edges
    image.paste((0, 0, 255, 255), (100, 50, 200, 300))
    wide = {"width": 600, "height": 300, "fit": "fill", "enlarge": True}
    (picture,) = run(save(image, "PNG"), wide).pictures
    assert opened(picture.data).convert("RGBA").getpixel((0, 0)) == (0, 0, 0, 0)


def test_a_focal_point_crops_a_graphic() -> None:
    image = Image.new("RGB", (600, 800), "white")
    ImageDraw.Draw(image).rectangle((0, 0, 600, 100), fill="red")
    (picture,) = run(save(image, "PNG"), SHARE, focal_point=[0.5, 0.0]).pictures
    assert channel(opened(picture.data), (5, 5)) == 0


@pytest.mark.parametrize("quality", [50, 75, 95])
def test_a_jpeg_of_the_same_size_is_not_larger_than_the_upload(quality: int) -> None:
    photo = Image.open(SAMPLES / "astronaut.jpg").convert("RGB")
    data = save(photo, "JPEG", quality=quality)
    same, half, given = run(
        data, {"longest_side": 2000}, {"longest_side": 256}, {"longest_side": 2000, "quality": 90}
    ).pictures
    assert len(same.data) <= len(data)
    assert opened(half.data).quantization == opened(save(photo, "JPEG", quality=82)).quantization
    assert opened(given.data).quantization == opened(save(photo, "JPEG", quality=90)).quantization


@pytest.mark.slow
@pytest.mark.parametrize(
    ("upload", "quality", "format_"),
    [
        ("WEBP", 80, "auto"),
        ("WEBP", 70, "webp"),
        ("AVIF", 70, "auto"),
        ("AVIF", 50, "avif"),
        ("JPEG", 70, "webp"),
    ],
)
def test_full_size_rendition_is_not_larger_than_the_upload(
    upload: str, quality: int, format_: str
) -> None:
    photo = Image.open(SAMPLES / "coffee-gps.jpg").convert("RGB")
    data = save(photo, upload, quality=quality)
    same, given = run(
        data,
        {"longest_side": 2000, "format": format_},
        {"longest_side": 2000, "format": format_, "quality": 90},
    ).pictures
    assert len(same.data) <= 1.02 * len(data) < len(given.data)


@pytest.mark.slow
def test_a_small_upload_does_not_make_blocks_visible() -> None:
    """AVIF needs a third of JPEG's bytes here, so that no good JPEG is as small."""
    photo = Image.open(SAMPLES / "coffee-gps.jpg").convert("RGB")
    (same,) = run(save(photo, "AVIF", quality=30), {"longest_side": 2000}).pictures
    wanted = opened(save(photo, "JPEG", quality=60))
    assert opened(same.data).quantization == wanted.quantization


def test_jpeg_tables_may_have_any_id() -> None:
    data = save(Image.open(SAMPLES / "astronaut.jpg"), "JPEG", quality=60)
    for marker, position in ((b"\xff\xdb", 4), (b"\xff\xc0", 12)):  # the table, and its use
        at = data.index(marker) + position
        assert data[at] == 0
        data = data[:at] + b"\3" + data[at + 1 :]
    (picture,) = run(data, {"longest_side": 2000}).pictures
    assert len(picture.data) <= 1.02 * len(data)
