"""The runner of pools, and the pure parts of the gateway for Ray."""
