"""On-demand sizes, and the renditions from which a browser can choose."""
