"""Decide where saved work runs. `job/usual_node` then keeps its jobs there.

`rule.py` has the decision for the `parts.py` of a definition or an app, and `records.py` stores it.
"""
