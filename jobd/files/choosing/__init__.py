"""Choose which files of a folder are sent."""
