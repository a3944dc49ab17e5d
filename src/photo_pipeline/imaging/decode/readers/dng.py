"""Read a DNG: use the camera's full-size preview if there is one, else develop the sensor data.

The preview has processing that LibRaw lacks, such as the local tone mapping of Apple ProRAW.

Developing applies the camera's white balance, crop and lens shading maps, and automatic brightness.
The result is plainer than the camera's JPEG, because it has no tone curves, distortion corrections
or Lightroom edits. Sensor data that is compressed with JPEG XL cannot be developed.
"""

import io
from typing import IO, Final, cast, override

import rawpy
from PIL import Image
from PIL.TiffImagePlugin import ICCPROFILE

from photo_pipeline.errors import TooManyPixelsError
from photo_pipeline.imaging.containers.blocks import BrokenContainerError
from photo_pipeline.imaging.decode.colour import to_srgb
from photo_pipeline.imaging.decode.headers.dng import OPCODES, ORIENTATION, DngPage, read_negative
from photo_pipeline.imaging.decode.orientation import orientation, upright
from photo_pipeline.imaging.decode.readers.jpeg import open_jpeg
from photo_pipeline.imaging.decode.readers.lens_shading import correct_shading
from photo_pipeline.imaging.decode.readers.profiles import add_camera_profile, add_profile
from photo_pipeline.imaging.decode.readers.tiff import Tiff
from photo_pipeline.imaging.decode.readers.whole_frames import WholeFrames
from photo_pipeline.imaging.modes import as_mode, on_grey, plain
from photo_pipeline.imaging.scale import fit, shrink

SRGB_GAMMA: Final = (2.4, 12.92)


class UnrotatedTiff(Tiff):
    """A TIFF that is decoded without its orientation."""

    @override
    def getexif(self) -> Image.Exif:
        """Return no tags, because Pillow applies the orientation that it finds here."""
        return Image.Exif()


class Dng(WholeFrames):
    """A DNG; like a JPEG, it is decoded without its orientation."""

    format = "DNG"

    @override
    def _open(self) -> None:
        self.negative = read_negative(cast("IO[bytes]", self.fp))
        self._size = self.negative.size
        self._mode = "RGB"
        self.info["has_more"] = self.negative.has_more
        self.getexif()[ORIENTATION] = self.negative.orientation

    @override
    def decode_frame(self) -> Image.Image:
        page = self.negative.rendered
        image = self._preview(page) if page else self._developed(self.size)
        add_profile(self, image.info.get("icc_profile"))
        return as_mode(image, "RGB")

    @override
    def draft(
        self, _mode: str | None, size: tuple[int, int] | None, /
    ) -> tuple[str, tuple[int, int, float, float]] | None:
        """Develop at half the size if that is enough for *size*, which saves the demosaicing."""
        half_size = self.width // 2, self.height // 2
        if size is None or self.negative.rendered or max(size) > max(half_size) or 0 in half_size:
            return None
        self._size = half_size
        return self.mode, (0, 0, *half_size)

    def other_pictures(self) -> dict[str, DngPage]:
        """Return the pages that other programs may show instead of the photo, by name."""
        negative = self.negative
        previews = [page for page in negative.previews if page is not negative.rendered]
        named = {f"preview_{number}": page for number, page in enumerate(previews, 1)}
        return {"sensor": negative.sensor, **named} if negative.rendered else named

    def view(self, page: DngPage, side: int) -> Image.Image:
        """Return one of ``other_pictures``, upright and in sRGB, at most *side* pixels long."""
        size = fit(self.size if page.is_raw else page.size, side)
        image = self._developed(size) if page.is_raw else self._preview(page)
        small = to_srgb(shrink(plain(image), size), image.info.get("icc_profile"))
        return upright(as_mode(on_grey(small), "RGB"), orientation(self))

    def _read(self, span: slice) -> bytes:
        file = cast("IO[bytes]", self.fp)
        file.seek(span.start)
        return file.read(-1 if span.stop is None else span.stop - span.start)

    def _preview(self, page: DngPage) -> Image.Image:
        _check_pixels(page)
        image: Image.Image
        if span := page.jpeg_span():
            image = open_jpeg(io.BytesIO(self._read(span)))
            add_profile(image, image.info.get("icc_profile") or page.value(ICCPROFILE))
            add_camera_profile(image)
        else:  # Pillow opens the first page, so make the header (bytes 4 to 7) point to this page
            data = self._read(slice(0, None))
            offset = page.at.to_bytes(4, "little" if data.startswith(b"II") else "big")
            image = UnrotatedTiff(io.BytesIO(b"".join((data[:4], offset, memoryview(data)[8:]))))
        if image.size != page.size:
            raise BrokenContainerError("the preview has another size than its directory says")
        image.load()
        return image

    def _developed(self, size: tuple[int, int]) -> Image.Image:
        """Develop the sensor data to *size*, with the camera's white balance, and brighten it."""
        sensor = self.negative.sensor
        _check_pixels(sensor)
        sensor_width, sensor_height = sensor.size
        try:
            with rawpy.imread(io.BytesIO(self._read(slice(0, None)))) as raw:
                sizes = raw.sizes
                # LibRaw rounds the size of some sensors up to an even number.
                if max(sizes.raw_width - sensor_width, sizes.raw_height - sensor_height) > 1:
                    raise BrokenContainerError("LibRaw has found another picture")
                correct_shading(raw, sensor.value(OPCODES))
                pixels = raw.postprocess(
                    half_size=2 * size[0] <= self.negative.size[0],
                    use_camera_wb=True,
                    user_flip=0,
                    gamma=SRGB_GAMMA,
                )
        except rawpy.LibRawUnsufficientMemoryError as exc:
            raise MemoryError from exc
        except rawpy.LibRawDataError as exc:  # report damage, not an unsupported kind of DNG
            raise BrokenContainerError("damaged sensor data") from exc
        _, _, channels = pixels.shape
        image = Image.fromarray(pixels[..., 0] if channels == 1 else pixels)
        left, top, right, bottom = self.negative.crop
        # LibRaw omits the sensor's margins, so shift the crop, and clamp it to what is left.
        x0, x1 = (min(max(x - sizes.left_margin, 0), sizes.width) for x in (left, right))
        y0, y1 = (min(max(y - sizes.top_margin, 0), sizes.height) for y in (top, bottom))
        # Scale the crop to the developed picture, which may have half the size.
        top_left = x0 * image.width / sizes.width, y0 * image.height / sizes.height
        bottom_right = x1 * image.width / sizes.width, y1 * image.height / sizes.height
        return image.resize(size, box=(*top_left, *bottom_right))


def _check_pixels(page: DngPage) -> None:
    """Apply the pixel limit to a page, which can be larger than the photo."""
    limit = Image.MAX_IMAGE_PIXELS
    width, height = page.size
    if limit is not None and width * height > limit:
        raise TooManyPixelsError(f"A frame or tile of the image has more than {limit} pixels.")
