"""Accept the spellings of other tools. This package is loaded only after a line was rejected."""
