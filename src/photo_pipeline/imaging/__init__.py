"""Image processing with Pillow: sniff, probe, decode, scale, watermark and encode."""
