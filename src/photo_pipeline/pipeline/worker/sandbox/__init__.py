"""Run stages in child processes with limited memory and time."""
