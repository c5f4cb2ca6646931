"""The parts that the scheduler holds. They are plain objects, which return effects for it."""
