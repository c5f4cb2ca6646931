"""The Kubernetes pool: one bare Pod for each attempt of a container job."""
