"""Convert published models to the ONNX files that run here, without their frameworks."""
