"""Measure this node's disks, and clean them when space is low."""
