"""Read the headers of uploads for the API, with Python code only and in little memory.

Each module returns an image without pixels, whose size, orientation and pixel aspect ratio equal
those of the decoded image. For formats without a module here, Pillow's plug-in is enough.

Pillow's openers for JPEG and PNG take 30 and 60 MB for an upload of 30 MB, where these modules take
under 3 MB. Its openers for the other formats would run C decoders outside the sandbox.
"""
