"""Pictures with large, clear text."""

from PIL import Image, ImageDraw

PHONE = "Call 202 555 0143"
LINE_PX = 64


def notice(*lines: str, ink: str = "black", paper: str = "white") -> Image.Image:
    """Return a picture with one row of equal height for each of *lines*."""
    picture = Image.new("RGBA", (320, LINE_PX * len(lines)), paper)
    for row, text in enumerate(lines):
        ImageDraw.Draw(picture).text((20, row * LINE_PX + 14), text, ink, font_size=30)
    return picture
