"""Consumers of stage queues and of subscriber queues."""
