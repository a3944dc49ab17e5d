"""The values that presets and photos consist of."""
