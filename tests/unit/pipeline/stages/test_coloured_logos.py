"""Coloured logos keep their look, and get a thin outline only where they would vanish."""

import io
from base64 import b64encode
from itertools import groupby
from typing import Any

import pytest
from PIL import Image, ImageChops, ImageDraw, ImageFilter

from photo_pipeline.pipeline.stages.watermark import STAGE
from support.pictures import save

pytestmark = pytest.mark.slow

YELLOW, NAVY, BLUE = (240, 180, 40), (20, 40, 70), (40, 110, 220)
GREEN, BLACK, WHITE = (110, 190, 70), (10, 10, 10), (255, 255, 255)
SIZE = (480, 480)


def as_logo(picture: Image.Image) -> str:
    return b64encode(save(picture, "PNG")).decode()


def square(colour: tuple[int, ...], hole: int = 120) -> Image.Image:
    """Return a logo of 240 pixels: a square frame around a *hole*."""
    logo = Image.new("RGBA", (240, 240), colour)
    logo.paste((0, 0, 0, 0), (120 - hole // 2,) * 2 + (120 + hole // 2,) * 2)
    return logo


def with_lettering() -> Image.Image:
    """Return a yellow block above small, dark lettering."""
    logo = Image.new("RGBA", (240, 240))
    logo.paste(YELLOW, (0, 0, 240, 180))
    ImageDraw.Draw(logo).text((120, 236), "HOLIDAY HOMES", NAVY, anchor="ms", font_size=28)
    return logo


def draw(logo: Image.Image, before: Image.Image, **options: Any) -> tuple[Image.Image, Any]:
    """Return *before* with *logo* in its centre, and the facts of that watermark."""
    style = {"image": as_logo(logo), "position": "centre", "scale": 0.64, **options}
    encoding = {"format": "png", "effort": 0}
    parameters = STAGE.typed({"renditions": ["x"], "encoding": encoding, **style})
    output = STAGE.transform({"x": save(before, "PNG")}, parameters)
    return Image.open(io.BytesIO(output.pictures[0].data)), output.facts["marks"]["x"]


def outline(logo: Image.Image, background: tuple[int, ...], **options: Any) -> Image.Image:
    """Return how much an opaque logo differs from the same logo without any adjustment (L)."""
    before = Image.new("RGB", SIZE, background)
    adjusted, _ = draw(logo, before, opacity=1, **options)
    plain, _ = draw(logo, before, opacity=1, **options | {"contrast": 1})
    return ImageChops.difference(adjusted, plain).convert("L")


@pytest.mark.parametrize("background", [GREEN, WHITE, BLACK], ids=["green", "white", "black"])
def test_broad_shape_of_another_hue_gets_no_outline(background: tuple[int, ...]) -> None:
    assert outline(square((250, 120, 20)), background).getbbox() is None


def test_thin_strokes_need_a_difference_in_lightness() -> None:
    equally_light = (120, 115, 100)
    assert outline(square(BLUE), equally_light).getbbox() is None
    assert outline(square(BLUE, hole=236), equally_light).getbbox() is not None


@pytest.mark.parametrize("options", [{}, {"contrast": 4.5}])
def test_outline_of_a_vanishing_logo_is_thin(options: dict[str, Any]) -> None:
    changes = outline(square(YELLOW), YELLOW, **options)
    across_four_edges = changes.crop((0, 240, 480, 241)).tobytes()
    assert 8 <= sum(change > 30 for change in across_four_edges) <= 12


@pytest.mark.parametrize("background", [BLACK, NAVY], ids=["black", "navy"])
def test_only_the_dark_lettering_gets_a_light_outline(background: tuple[int, ...]) -> None:
    changes = outline(with_lettering(), background)
    assert changes.getbbox()[1] > 310, "the block ends at 300"
    assert changes.getextrema()[1] > 200


def test_tiny_lettering_gets_a_whole_outline() -> None:
    changes = outline(with_lettering(), BLACK, scale=0.15)
    left, top, right, bottom = changes.getbbox()
    lettering = changes.crop((left + 1, top, right - 1, bottom))  # without the soft ends
    columns = (lettering.crop((x, 0, x + 2, lettering.height)) for x in range(lettering.width - 1))
    assert lettering.width > 40
    assert all(column.getextrema()[1] > 150 for column in columns)


def test_outline_of_a_light_part_spares_dark_lettering() -> None:
    assert outline(with_lettering(), YELLOW).getbbox()[3] < 310


def test_translucent_part_needs_a_difference_in_lightness() -> None:
    purple = (120, 70, 170)
    brown = (130, 85, 55)
    assert outline(square(purple), brown).getbbox() is None
    translucent = square((*purple, 200))
    translucent.putpixel((30, 30), purple)  # or the whole logo would be made opaque
    assert outline(translucent, brown).getbbox() is not None


def test_translucent_panel_gets_no_outline() -> None:
    logo = Image.new("RGBA", (240, 240), (*NAVY, 110))
    logo.paste(YELLOW, (60, 60, 180, 180))
    assert outline(logo, BLACK).getbbox() is None


@pytest.mark.parametrize("tile", [False, True])
def test_round_panel_gets_no_outline_between_its_letters(tile: bool) -> None:
    logo = Image.new("RGBA", (400, 100))
    pen = ImageDraw.Draw(logo)
    pen.rounded_rectangle((0, 0, 399, 99), 40, (*NAVY, 130))
    pen.text((200, 50), "HOLIDAY", YELLOW, anchor="mm", font_size=80, stroke_width=3)
    assert outline(logo, NAVY, tile=tile).getbbox() is None


@pytest.mark.parametrize("options", [{}, {"contrast": 21}])
def test_shadow_gets_no_light_outline(options: dict[str, Any]) -> None:
    logo = Image.new("RGBA", (400, 140))
    font = {"anchor": "mm", "font_size": 80, "stroke_width": 2}
    ImageDraw.Draw(logo).text((207, 77), "HOLIDAY", (0, 0, 0, 180), **font)
    logo = logo.filter(ImageFilter.GaussianBlur(4))
    ImageDraw.Draw(logo).text((200, 70), "HOLIDAY", YELLOW, **font)
    changes = outline(logo, BLACK, scale=1, **options)
    assert sum(changes.histogram()[60:]) < 200, "a few pixels at most"


@pytest.mark.parametrize("alpha", [80, 155])
@pytest.mark.parametrize("options", [{}, {"contrast": 4.5}])
def test_translucent_lettering_gets_an_outline(alpha: int, options: dict[str, Any]) -> None:
    grey = (128, 128, 128)
    logo = Image.new("RGBA", (300, 100))
    logo.paste(BLUE, (0, 0, 100, 100))
    for left in range(106, 300, 36):  # six bold stems, the first close to the emblem
        logo.paste((*grey, alpha), (left, 10, left + 14, 90))
    picture, _ = draw(logo, Image.new("RGB", SIZE, grey), scale=0.684, **options)
    across_stems = picture.convert("L").crop((193, 240, 480, 241)).tobytes()
    runs = groupby(abs(level - 128) > 40 for level in across_stems)
    assert sum(is_outline for is_outline, _ in runs) == 12


@pytest.mark.parametrize("background", [GREEN, NAVY, YELLOW, WHITE], ids=str)
@pytest.mark.parametrize("opacity", [0.5, 0.8])
def test_visible_logo_keeps_its_opacity(background: tuple[int, ...], opacity: float) -> None:
    before = Image.new("RGB", SIZE, background)
    picture, facts = draw(with_lettering(), before, opacity=opacity)
    blend = Image.blend(before, Image.new("RGB", SIZE, YELLOW), opacity)
    assert facts["opacity"] == opacity
    assert picture.getpixel((240, 240)) == pytest.approx(blend.getpixel((240, 240)), abs=2)
    changes = ImageChops.difference(picture, before)
    for block_or_lettering in ((0, 0, 480, 310), (0, 310, 480, 480)):
        assert max(changes.crop(block_or_lettering).tobytes()) > 50


def test_opacity_is_raised_only_until_the_logo_is_visible() -> None:
    def opacity(background: tuple[int, ...], **options: Any) -> float:
        before = Image.new("RGB", SIZE, background)
        return draw(square(YELLOW), before, opacity=0.2, **options)[1]["opacity"]

    assert 0.2 < opacity(BLACK) < opacity(GREEN) <= 0.5
    assert opacity(GREEN, contrast=1) == 0.2


@pytest.mark.parametrize("contrast", [2, 3.1, 4.5])
@pytest.mark.parametrize("background", [GREEN, NAVY, WHITE], ids=["green", "navy", "white"])
def test_requested_contrast_is_reached(background: tuple[int, ...], contrast: float) -> None:
    for logo in (square((255, 56, 92)), square((30, 90, 200)), with_lettering()):
        _, facts = draw(logo, Image.new("RGB", SIZE, background), contrast=contrast)
        assert facts["contrast"] >= contrast


@pytest.mark.parametrize("page", [NAVY, YELLOW], ids=["navy", "yellow"])
def test_logo_on_transparency_shows_on_a_page_of_its_own_colour(page: tuple[int, ...]) -> None:
    picture, _ = draw(square(page), Image.new("RGBA", SIZE))
    shown = Image.alpha_composite(Image.new("RGBA", SIZE, page), picture)
    darkest, lightest = shown.convert("L").getextrema()
    assert lightest - darkest > 80


def test_reprocessing_redraws_only_coloured_logos() -> None:
    coloured, white = (as_logo(square(colour)) for colour in (YELLOW, WHITE))
    assert STAGE.ingredients(STAGE.typed({"image": white})) == {}
    assert STAGE.ingredients(STAGE.typed({"image": coloured})) != {}
    assert STAGE.ingredients(STAGE.typed({"renditions": [{"name": "x", "image": coloured}]})) != {}


def test_opaque_logos_of_0_7_0_are_not_reused() -> None:
    logo = as_logo(square(YELLOW))
    assert STAGE.ingredients(STAGE.typed({"image": logo})) != {"outline": "1"}
    assert STAGE.ingredients(STAGE.typed({"owner_logo_data": logo})) != {"owner_logo": "2"}
