"""Read a BMP."""

from typing import override

from PIL.BmpImagePlugin import BmpImageFile


class Bmp(BmpImageFile):
    """A BMP whose alpha channel is ignored if it makes the whole picture invisible."""

    @override
    def load_end(self) -> None:
        """Make a fully transparent picture opaque: many programs leave the fourth byte 0."""
        super().load_end()
        if self.mode == "RGBA" and self.getchannel("A").getextrema() == (0, 0):
            self.putalpha(255)
