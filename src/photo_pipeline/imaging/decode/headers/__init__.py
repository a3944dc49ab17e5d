"""Read headers with Python code only, and in little memory: what the API knows of an upload.

Each module returns an image without pixels that has the size, orientation and pixel aspect ratio of
the decoded one. For the other formats, Pillow's plug-in suffices.
"""
