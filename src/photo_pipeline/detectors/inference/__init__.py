"""Load and run trained models; the only package that uses onnxruntime."""
