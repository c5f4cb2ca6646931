"""The parts of a slot's attempt. `actors/execution/slot.py` is the actor that holds them."""
