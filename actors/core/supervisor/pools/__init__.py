"""The settings of pools, which a node reads from its configuration and passes to a supervisor."""
