"""The formats, recovery and cleaning of a node's disks, and the ports of backends."""
