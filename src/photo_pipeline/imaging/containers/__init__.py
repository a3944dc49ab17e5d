"""Parse the structure of image files, without decoding a pixel.

Hand-written because the privacy check must account for every byte of a file, and Pillow skips what
it does not know.
"""
