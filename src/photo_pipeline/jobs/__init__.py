"""Bulk jobs and background uploads, which the role ``reconcile`` runs."""
