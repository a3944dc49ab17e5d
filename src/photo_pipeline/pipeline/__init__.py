"""The way of a photo from its first message to ``processed_images``, and to the subscribers."""
