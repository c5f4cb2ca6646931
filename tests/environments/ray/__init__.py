"""Twins of jobs on a real Ray cluster, and other cases that are too heavy for CI."""
