"""Record what happened on a node while it was cut off, or since the cluster's backup."""
