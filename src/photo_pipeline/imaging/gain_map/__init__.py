"""Gain maps: a small second picture with the extra stops of each pixel on an HDR screen.

Android calls such a JPEG Ultra HDR. Every edit of the photo must be applied to its map too, or a
watermark glares and a blurred face comes back.

Sources: ISO 21496-1; Adobe, "Gain map specification" 1.0; Android, "Ultra HDR image format" 1.1.
"""
