"""Convert published models to the ONNX files that run here, without their frameworks.

The graphs are built here because the usual exporters need PyTorch, and offer neither token merging
nor int8 arithmetic with a scale per token.
"""
