"""Set up and check a site: ``init``, ``check``, and the steps of ``./photo-pipeline``."""
