"""The state of a backup of revision 9, as a restore has loaded it."""

from actors.core.cluster.restore import leaped
from actors.core.store.state import State
from actors.model.codec import encode


def state_of(records):
    state = State()
    state.restore(leaped(9), [(key, 1, encode(record)) for key, record in records.items()], b"")
    return state
