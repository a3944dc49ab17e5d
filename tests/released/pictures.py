"""Make the files that a release stores. All are small or smooth, so they pack well."""

import struct

from PIL import ExifTags, Image

from support.heif_files import clap, rebuilt
from support.paths import SAMPLES
from support.pictures import save

ASCII, SHORT = 2, 3
SIDEWAYS = ExifTags.Base.Orientation, SHORT, 1, 6
DAMAGED_MAKE = ExifTags.Base.Make, ASCII, 6, 0xFFFF  # its text lies outside the EXIF
LIGHTROOM_XMP = """<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">
<rdf:Description xmlns:dc="http://purl.org/dc/elements/1.1/"
  xmlns:lr="http://ns.adobe.com/lightroom/1.0/"
  xmlns:xmp="http://ns.adobe.com/xap/1.0/" xmp:Rating="{rating}">
<dc:subject><rdf:Bag><rdf:li>Cake</rdf:li></rdf:Bag></dc:subject>
<lr:hierarchicalSubject><rdf:Bag><rdf:li>Clients|Smith</rdf:li></rdf:Bag></lr:hierarchicalSubject>
</rdf:Description></rdf:RDF>"""


def sample(name: str) -> bytes:
    """Return a small copy of a sample photo."""
    with Image.open(SAMPLES / name) as image:
        image.thumbnail((320, 320))
        return save(image, "JPEG", quality=80)


def large_picture(colour: str = "teal", **options: bytes) -> bytes:
    """Return a picture that is larger than a thumbnail, so that a watermark has to protect it."""
    picture = Image.new("RGB", (1400, 900), colour)
    picture.paste("navy", (0, 0, 700, 450))
    return save(picture, "JPEG", **options)


def lightroom_export(rating: int) -> bytes:
    """Return a large picture with stars, a keyword and a keyword path."""
    return large_picture(xmp=LIGHTROOM_XMP.format(rating=rating).encode())


def turned_files() -> dict[str, bytes]:
    """Return the files whose orientation or visible part depends on the decoder, by name."""
    cat = _cat()
    return {
        "sideways.jpg": save(cat, "JPEG", exif=_exif(SIDEWAYS)),
        "damaged_exif.jpg": save(cat, "JPEG", exif=_exif(DAMAGED_MAKE, SIDEWAYS)),
        "clean_aperture.avif": rebuilt(save(cat, "AVIF", speed=10), clap(60, 48, right=12)),
        "turned_by_xmp.jp2": save(cat, "JPEG2000", xmp=b'<rdf:Description tiff:Orientation="3"/>'),
    }


def grey_tiff_with_alpha_plane() -> bytes:
    """Return an opaque TIFF with one strip for each plane, which Pillow does not write."""
    grey = _cat().convert("L")
    size = grey.width * grey.height
    tag = ExifTags.Base
    pixels_at = len(_directory(*[SIDEWAYS] * 10))
    directory = _directory(
        (tag.ImageWidth, SHORT, 1, grey.width),
        (tag.ImageLength, SHORT, 1, grey.height),
        (tag.BitsPerSample, SHORT, 2, _pair(8, 8)),
        (tag.PhotometricInterpretation, SHORT, 1, 1),
        (tag.StripOffsets, SHORT, 2, _pair(pixels_at, pixels_at + size)),
        (tag.SamplesPerPixel, SHORT, 1, 2),
        (tag.RowsPerStrip, SHORT, 1, grey.height),
        (tag.StripByteCounts, SHORT, 2, _pair(size, size)),
        (tag.PlanarConfiguration, SHORT, 1, 2),
        (tag.ExtraSamples, SHORT, 1, 2),
    )
    return directory + grey.tobytes() + b"\xff" * size


def _cat() -> Image.Image:
    with Image.open(SAMPLES / "cat-small.jpg") as image:
        return image.resize((108, 72))


def _exif(*entries: tuple[int, int, int, int]) -> bytes:
    return b"Exif\0\0" + _directory(*entries)


def _directory(*entries: tuple[int, int, int, int]) -> bytes:
    """Return a TIFF structure. An entry has a tag, a type, a count, and a value or its offset."""
    table = b"".join(struct.pack("<HHII", *entry) for entry in entries)
    return b"II*\0" + struct.pack("<IH", 8, len(entries)) + table + bytes(4)


def _pair(first: int, second: int) -> int:
    """Return two short values as the value of one entry."""
    return first | second << 16
