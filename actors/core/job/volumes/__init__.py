"""Run a job where its named volume is.

`records.py` keeps track of the nodes that have each volume, and `waits.py` keeps a job waiting for
them. A volume itself never moves.
"""
