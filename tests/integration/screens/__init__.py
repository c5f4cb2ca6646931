"""The lists and details that jobctl draws on a terminal."""
