"""Each detector runs one trained model on a picture, and returns facts."""
