"""The job supervisor's side of a Ray pool. The other side is `actors.runners.ray_gateway`."""
