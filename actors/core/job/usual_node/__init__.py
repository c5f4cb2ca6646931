"""Keep saved work on one node, and report each move.

`core/places` chooses the usual node, and `learning.py` finds one for the definitions that lack it.
`ties.py` decides whether a queued job stays there, and `choice.py` makes it wait. A claim by
another node records its move (`moving.py`), so no crash can separate a move from its warning and
its alert.
"""
