"""Prepare an attempt's working directory, with its files, repositories and datasets."""
