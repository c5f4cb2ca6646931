"""Bring a job's files or a dataset into a local folder, without losing the files there."""
