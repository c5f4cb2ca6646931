"""Jobs as the consumers of topics.

consumer      what the store says of a group of jobs in one partition
definition    a stream trigger's group: made, paused, resumed
window        the records ahead of a cursor
advance       what jobs start, and what the cursor passes
commit        what a running job says that it has processed
dead_letters  the copy of a record that can't be processed, and its redrive
input         the records of an attempt
"""
