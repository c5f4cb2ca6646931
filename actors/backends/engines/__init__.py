"""Find this machine's container engine, and decide what its containers may reach."""
