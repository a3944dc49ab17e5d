"""Upload photos and follow them: ``photo-pipeline submit``."""
