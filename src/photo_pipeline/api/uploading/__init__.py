"""Receive an upload: ``form_upload`` and ``appending`` read it, and ``acceptance`` stores it."""
