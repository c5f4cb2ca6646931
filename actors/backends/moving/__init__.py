"""Read a job folder for a move to another node, and write it there."""
