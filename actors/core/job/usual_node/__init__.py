"""Keep saved work on one node, and report each move.

`core/places` chooses the usual node, and `learning.py` finds one for the definitions that lack it.
`part.py` decides which work stays there, `ties.py` asks that for a queued job, and `choice.py`
makes the job wait. A claim by another node records its move (`moving.py`), so no crash can separate
a move from its warning and its alert.
"""
