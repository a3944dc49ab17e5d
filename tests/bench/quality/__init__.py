"""The parts of ``detection_quality.py``. Each has ``measure(photos: Path) -> list[Row]``."""
