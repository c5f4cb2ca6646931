"""Text formats: JSON, and suggestions for misspelled names."""
