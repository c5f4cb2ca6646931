"""The encoding of messages on the wire.

The docstrings of this package give the format, and those of `actors/runtime/link` give the rules.
`tests/unit/wire` has the exact bytes.
"""
