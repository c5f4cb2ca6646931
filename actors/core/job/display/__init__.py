"""Describe jobs for people: their names, rows, sentences and notices."""
