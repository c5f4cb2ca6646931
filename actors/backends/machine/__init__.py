"""Ask the operating system about this machine, its processes and their sockets."""
