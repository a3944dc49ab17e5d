"""Read and write metadata: EXIF, IPTC, XMP.

Hand-written because the privacy check must account for every byte: Pillow skips what it cannot
parse, and pyexiv2 is licensed under the GPL.
"""
