"""The actors of topics: partitions at their copies, their disk, and the way to their owners."""
