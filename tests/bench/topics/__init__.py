"""The parts of `scripts/bench streams`."""
