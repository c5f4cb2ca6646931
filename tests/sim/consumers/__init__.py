"""The decisions of consumer jobs under seeded faults."""
