"""The gateway, its keepers and the link to it, with threads in the place of Ray."""
