"""Download models from Hugging Face, and convert them."""
