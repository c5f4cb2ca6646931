"""All that only a node runs: its configuration, listeners, startup, wiring and shutdown."""
