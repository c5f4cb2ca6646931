"""Real nodes that are killed under a load that is too costly for CI."""
