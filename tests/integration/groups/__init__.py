"""Groups of consumers at a real node."""
