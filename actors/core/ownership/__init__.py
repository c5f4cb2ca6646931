"""Choose the node that makes the decisions for a record, and when another node takes over."""
