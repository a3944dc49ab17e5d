"""Convert CMYK, HDR and deep colour to sRGB or Display P3."""
