"""Store a definition of any kind, or preview the effect."""
