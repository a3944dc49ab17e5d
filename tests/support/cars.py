"""Draw a car with an invented licence plate, and read plates. No real plate is in the project."""

from functools import cache
from typing import Any, Final

from PIL import Image, ImageDraw, ImageFilter, ImageFont

from photo_pipeline.detectors.text.reader import TEXT
from support.models import change_model_settings
from support.ocr_model import ocr_model_folder
from support.paths import SAMPLES

NUMBER: Final = "QX 4827 ZK"
SIZE: Final = (1280, 960)
PLATE: Final = (510, 590, 770, 650)  # left, top, right and bottom
PAINT, TRIM = "#1f5fa8", "#1c1f24"


def car() -> Image.Image:
    """Return the rear of a car in front of a meadow."""
    picture = Image.new("RGB", SIZE, "#77787a")
    with Image.open(SAMPLES / "dandelion-16mp.jpg") as meadow:
        meadow.draft("RGB", (1280, 720))
        picture.paste(meadow.resize((1280, 720)))
    draw = ImageDraw.Draw(picture)
    draw.ellipse((210, 800, 1070, 890), "#48494b")  # the shadow
    roof = [(320, 440), (410, 230), (470, 205), (810, 205), (870, 230), (960, 440)]
    draw.polygon(roof, PAINT)
    draw.polygon([(375, 415), (440, 250), (840, 250), (905, 415)], "#26343f")
    draw.line((640, 405, 780, 385), "black", 7)  # the wiper
    _draw_pair(draw, (285, 700, 405, 855), "#111111")  # tyres
    _draw_pair(draw, (240, 365, 335, 415), PAINT)  # mirrors
    draw.rounded_rectangle((265, 420, 1015, 760), 80, PAINT)
    draw.rounded_rectangle((430, 440, 850, 675), 24, outline="#17477e", width=4)
    draw.rounded_rectangle((265, 695, 1015, 780), 35, TRIM)
    _draw_pair(draw, (280, 480, 450, 555), "#c4161c")  # lights
    _draw_pair(draw, (350, 520, 440, 542), "#f2e4d8")
    draw.ellipse((618, 490, 662, 534), outline="#d5d9de", width=6)
    draw.rounded_rectangle(PLATE, 6, "#f4f4f0", TRIM, 3)
    font = ImageFont.load_default(42)
    draw.text((640, 620), NUMBER, TRIM, font, anchor="mm", stroke_width=1)
    return picture.filter(ImageFilter.GaussianBlur(0.7))


def _draw_pair(draw: ImageDraw.ImageDraw, box: tuple[int, int, int, int], colour: str) -> None:
    left, top, right, bottom = box
    width, _ = SIZE
    draw.rounded_rectangle(box, 20, colour)
    draw.rounded_rectangle((width - right, top, width - left, bottom), 20, colour)


def shows_number(picture: Image.Image, number: str = NUMBER) -> bool:
    """Return whether the project's OCR reads three consecutive characters of *number*."""
    reading = TEXT.infer(_ocr_model(), picture.convert("RGB"), {})[TEXT.name]
    text = "".join(each for line in reading.lines for each in line.text.upper() if each.isalnum())
    number = number.replace(" ", "")
    return any(number[start : start + 3] in text for start in range(len(number) - 2))


@cache
def _ocr_model() -> Any:
    change_model_settings(ocr_model=ocr_model_folder())
    return TEXT.load().model
