"""The parts of `scripts/bench regressions`."""
