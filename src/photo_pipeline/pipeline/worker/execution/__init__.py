"""Run stages on a photo: gather their inputs, transform them, and sign the results."""
