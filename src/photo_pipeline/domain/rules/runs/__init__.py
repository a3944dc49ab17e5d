"""How runs start: for an upload, by reprocessing, or in a job."""
