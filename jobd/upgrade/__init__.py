"""The launcher, which is a node's parent, and the state and changes that they share.

Installed units start `jobd.upgrade.launcher`, so it keeps that name. See
docs/internals/upgrades.md for the design.
"""
