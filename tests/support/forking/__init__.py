"""Start JobD's programs by forking a server that has already imported them.

Imports are most of the CPU time of a short-lived process, and the suite starts thousands. `forked`
replaces a command by a tiny stand-in, whose fork does the work. A forked node starts its history,
its job supervisors and its alert senders in the same way.

A fork has another parent and another pid than its stand-in, shows the server's variables in /proc,
and hides a missing import. A module that depends on any of these has the mark `real_starts`.
"""
