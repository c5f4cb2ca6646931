"""Keep the replica's data on disk: its log, its state and its events."""
