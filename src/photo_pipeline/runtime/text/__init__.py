"""Parse user input leniently, and describe its errors."""
