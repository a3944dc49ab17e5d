"""Print the progress and results of uploads, and save their renditions."""
