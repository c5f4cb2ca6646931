"""The node's side of remote upgrades, settings and restarts (docs/internals/upgrades.md)."""
