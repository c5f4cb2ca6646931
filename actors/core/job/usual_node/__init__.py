"""Keep saved work that names its machine on one node, and report each move.

`spec/machine_signs.py` recognizes such work. `learning.py` chooses the usual node in the
transaction of the first success, and `choice.py` makes later jobs wait for it. A claim by another
node records its move (`moving.py`), so no crash can separate a move from its warning and its alert.
"""
