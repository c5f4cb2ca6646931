"""Importing this module fills the caches that take a third of a forked node's start."""

from unittest.mock import Mock

import msgspec

from actors.backends.bubblewrap import private_settings
from actors.history.store import MESSAGES
from jobd.node.config import Config
from jobd.node.http.app import build_app
from jobd.node.wiring.links import NODE_TYPES

build_app(Mock(), clock=int)  # `re` keeps the patterns of the routes
private_settings()  # only for the node's probe, because job supervisors have another server
for _type in (Config, *NODE_TYPES, *MESSAGES):
    msgspec.msgpack.Decoder(_type)  # each struct keeps its resolved annotations
