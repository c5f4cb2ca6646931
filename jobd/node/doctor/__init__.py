"""The checks of `jobd doctor`, which explain what is wrong with a machine and how to fix it.

A running node runs the checks in its own process, so they see its user, groups and environment.
`jobd.service.diagnosis` runs them for a node that isn't running.
"""
