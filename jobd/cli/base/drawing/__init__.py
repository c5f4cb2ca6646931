"""The layer that draws lists and details for a person at a terminal.

Its functions return lines for `output.print_lines`. Pipes and the `-o` formats never come here, so
a screen may change in any release. Only `fitting` uses Rich, and loads it at the first call.
"""
