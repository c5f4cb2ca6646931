"""What a node shares with its job supervisors: the spool, its journal, and their sockets."""
