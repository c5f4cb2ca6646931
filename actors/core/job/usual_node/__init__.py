"""Keep saved work on its node, which `core/places` has chosen at the saving.

`ties.py` finds the saved work and the `part.py` to which a job belongs. `lookup.py` reads the node
of that part, and `waits.py` keeps the job waiting for it. Nothing here ever moves work.
"""
