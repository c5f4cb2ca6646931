"""Decide where a stored definition runs. `job/usual_node` then keeps its jobs there."""
