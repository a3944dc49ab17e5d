"""The stores in MongoDB. Each of their methods may raise StoreUnavailableError."""

from photo_pipeline.moved_names import forward_moved_names

forward_moved_names(__name__)
