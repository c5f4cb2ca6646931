"""Jobs that consume topics, on real nodes."""
