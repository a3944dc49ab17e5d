"""Read a WebP, also an animated one."""

from typing import Any, Final, override

from PIL import Image
from PIL.WebPImagePlugin import WebPImageFile

NO_TIMING: Final[dict[Any, int]] = {"timestamp": 0, "duration": 0}


class WebP(WebPImageFile):
    """A WebP that stays usable after its ``info`` is emptied, as that of every decoded picture is.

    Pillow's plug-in expects to find the timing of the loaded frame there.
    """

    _decoded_frame: int | None = None

    @override
    def load(self) -> Any:
        if self._decoded_frame != self.tell():
            super().load()
            self._decoded_frame = self.tell()
        return Image.Image.load(self)

    @override
    def seek(self, frame: int) -> None:
        if frame != self.tell():
            self.info = NO_TIMING | self.info
            self._decoded_frame = None
        super().seek(frame)
