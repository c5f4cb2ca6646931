"""No input of a user crashes a node."""
