"""The base of our own plug-ins, whose libraries decode a whole frame in one call."""

from abc import abstractmethod
from typing import Any, override

from PIL import Image
from PIL.ImageFile import ImageFile


class WholeFrames(ImageFile):
    """An image file that decodes its current frame when the pixels are first needed."""

    _decoded_frame: int | None = None

    @abstractmethod
    def decode_frame(self) -> Image.Image:
        """Return the current frame, in the mode and size of this image."""

    @override
    def load(self) -> Any:
        if self._decoded_frame != self.tell():
            self.im = self.decode_frame().im
            self._decoded_frame = self.tell()
        return Image.Image.load(self)
