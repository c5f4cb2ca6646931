"""Pools on the side of the node: specs, settings, scheduling and reports."""
