"""Content Credentials (C2PA): sign renditions, and read what uploads are signed with.

Only this package imports the libraries of the extra ``credentials``.
"""
