"""Text formats: JSON, sizes, and suggestions for misspelled names."""
