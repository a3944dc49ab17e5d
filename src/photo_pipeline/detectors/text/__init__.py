"""Read the text in a picture (OCR), and check it for contact details and listed words."""
