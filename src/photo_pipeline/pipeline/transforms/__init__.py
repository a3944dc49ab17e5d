"""The image processing of the built-in stages. Only the sandbox loads these modules."""
