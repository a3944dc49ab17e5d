"""Read a GIF as browsers do."""

from typing import Final, override

from PIL import Image
from PIL.GifImagePlugin import GifImageFile

from photo_pipeline.errors import UnreadableImageError

CLEAR, PREVIOUS = 2, 3  # Disposal methods: clear a frame, or return to what was there before it.
MAX_SUB_BLOCKS: Final = 2_000_000
"""Limits the time that Pillow spends on reading. One pass over 100 MB reads 400,000 sub-blocks."""
MAX_FRAMES: Final = 1_000
"""Frames of an animation that are kept: 40 to 100 seconds at the usual 10 to 25 a second."""


class Gif(GifImageFile):
    """A GIF whose background is transparent, as in browsers, whatever colour the file names.

    At most MAX_FRAMES + 1 frames are counted: enough to show that a file has too many.
    """

    _sub_blocks = 0

    @override
    def data(self) -> bytes | None:
        """Count the sub-blocks, each of which Pillow reads with this method."""
        self._sub_blocks += 1
        if self._sub_blocks > MAX_SUB_BLOCKS:
            raise UnreadableImageError("The image cannot be read: it is cut into too many parts.")
        return super().data()

    @override
    def _seek(self, frame: int, update_image: bool = True) -> None:  # Pillow's
        if frame > MAX_FRAMES:
            raise EOFError
        self.disposal_method = 0  # or a frame without a method would inherit the previous one
        width, height = self.size
        super()._seek(frame, update_image)
        if frame > 0 and self.size != (width, height):
            self._handle_overflow(width, height)
        restores_empty_canvas = frame == 0 and self.disposal_method == PREVIOUS
        leaves_transparency = self.disposal_method == CLEAR or restores_empty_canvas
        if update_image and self.dispose_extent and leaves_transparency:
            left, top, right, bottom = self.dispose_extent
            self.dispose = Image.new("RGBA", (right - left, bottom - top)).im

    def _handle_overflow(self, width: int, height: int) -> None:
        """Cut a frame to the canvas of *width* x *height*, which Pillow has enlarged for it."""
        self.load()
        self.im = self.im.crop((0, 0, width, height))
        self._size = width, height

    @override
    def load_end(self) -> None:
        """Composite the first frame on a transparent canvas; Pillow draws later frames onto it."""
        super().load_end()
        if self.tell() == 0 and self.dispose_extent:
            canvas = Image.new("RGBA", self.size)
            canvas.paste(self.convert("RGBA").crop(self.dispose_extent), self.dispose_extent)
            self.im = canvas.im
            self._mode = canvas.mode
