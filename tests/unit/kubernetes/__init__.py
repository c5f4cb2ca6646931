"""The parts of the Kubernetes pool that need no cluster."""
