"""The engines that serve Docker's API: Docker and Podman."""
