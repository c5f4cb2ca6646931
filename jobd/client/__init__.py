"""The client library: a cluster's API from Python, over ZeroMQ or HTTP.

    from jobd.client import Client

    with Client() as client:
        job = client.submit({"name": "hello", "type": "command", "shell": "echo hello"}, wait=True)

`Client` blocks in the caller's thread, and `AsyncClient` has the same methods for asyncio. The
types of their results are exported here for your annotations. Their errors are in `actors.errors`.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from jobd.client.public_names import *  # noqa: F403
else:  # `jobctl` uses this package's modules, but must start without the views and ZeroMQ

    def __getattr__(name):
        if name[:1].isupper() or name == "__all__":  # the import system asks for submodules too
            return getattr(import_module("jobd.client.public_names"), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

    def __dir__():
        return sorted({*globals(), *__getattr__("__all__")})
