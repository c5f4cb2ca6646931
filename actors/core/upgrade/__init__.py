"""Opening the data of earlier releases: the gate at a node's start, and readers of old records."""
