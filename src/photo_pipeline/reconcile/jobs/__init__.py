"""Bulk jobs and background uploads, which the ``reconcile`` role runs."""
