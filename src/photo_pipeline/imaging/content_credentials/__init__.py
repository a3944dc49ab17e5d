"""Content Credentials (C2PA): sign renditions, and validate the manifests of uploads.

Only this package imports the libraries of the ``credentials`` extra.
"""
