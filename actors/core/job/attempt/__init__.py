"""Decide for one attempt on its node: its launch, its slot's next step, and what it abandons."""
