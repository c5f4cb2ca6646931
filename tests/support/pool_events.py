"""Let one object of a test receive the events of all attempts in a pool."""

from functools import partial


class About:
    """The `Events` of an attempt. It calls the receiver's methods with the attempt's key first."""

    def __init__(self, key, receiver):
        self._key, self._receiver = key, receiver

    def __getattr__(self, event):
        return partial(getattr(self._receiver, event), self._key)
