"""The bytes with which user actors are reached across nodes. A change is a change of protocol."""

import msgspec
import pytest

from actors.runtime.codec.hello import name_of_key
from actors.runtime.messages.registry import Entry, Locate, Resolve
from actors.user.messages import Call
from actors.user.values.packing import pack
from actors.user.vocabulary import ActorVocabulary

_SENT = [
    ("Locate", Locate("p", True), "82a770726f63657373a170a97761735f7468657265c3"),
    ("", "connected", "a9636f6e6e6563746564"),
    ("", "lost", "a46c6f7374"),
    ("", "unknown", "a7756e6b6e6f776e"),
    ("Resolve", Resolve("n", "s"), "82a46e616d65a16ea96e616d657370616365a173"),
    (
        "Entry",
        Entry("n", "s", "jobd://p/actor/1", "C", ("up",)),
        "85a46e616d65a16ea96e616d657370616365a173a761646472657373b06a6f62643a2f2f702f6163746f722f"
        "31aa636c6173735f6e616d65a143a76d6574686f647391a27570",
    ),
    (
        "Call",
        Call("up", 7, pack([[(1,)], {}], "")),
        "94a2757007c40f929193c70001a57475706c6591018090",
    ),
]


def words():
    return ActorVocabulary([Entry, Locate, Resolve])


@pytest.mark.parametrize(("name", "message", "data"), _SENT)
def test_what_is_sent_stays_the_same(name, message, data):
    body = msgspec.Raw(bytes.fromhex(data))
    assert words().encode(message) == (name, body, ())
    assert words().decode(name, body) == message


def test_the_name_of_a_key_stays_the_same():
    assert name_of_key(bytes(16)) == "p-374708fff7719dd5979ec875d56cd228"
