"""Campaigns with new seeds, whereas the seeds of all other stages are fixed."""
