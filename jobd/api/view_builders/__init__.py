"""Build the views that several groups of routes return."""
