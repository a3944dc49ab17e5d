"""Parse the structure of image files, without decoding a pixel.

Hand-written because the privacy check must account for every byte of a file, and Pillow skips what
it does not know.

Each container has one walker, which all readers use: ``jpeg_segments.read_segments``,
``png.read_chunks``, ``webp.read_chunks``, and ``boxes``. A walker yields offsets and reads only the
head of each part, so it also serves the API, which leaves an upload on disk.
"""
