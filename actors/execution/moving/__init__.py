"""Copy the saved state of jobs between nodes."""
