"""What an incoming webhook says, which delivery it is, and how its sender wants an answer."""

from __future__ import annotations

import gzip

from actors import limits
from actors.core.webhook import sender
from actors.core.webhook.inbound import Unproven, prove
from actors.core.webhook.payload import is_quick, payload_of
from actors.errors import InvalidInput, TooLarge
from tests.unit.tables import Fails, Says, cases, outcome

SLACK, ZIPPED = {"x-slack-signature": "s"}, {"Content-Encoding": "gzip"}
FORM, JSON = {"content-type": sender.FORM}, {"content-type": "application/json"}
PARTS = {"content-type": "multipart/form-data; boundary=b"}
PART = b'--b\r\nContent-Disposition: form-data; name="a"\r\n\r\n1\r\n'


@cases(
    {
        "no body": (JSON, b"", None),
        "a JSON number": (JSON, b"1", 1),
        "a number beyond 64 bits": (JSON, b"9" * 30, Fails(InvalidInput, "64 bits")),
        "compressed": (ZIPPED, gzip.compress(b"[1]"), [1]),
        "not as it says": (ZIPPED, b"[1]", Fails(InvalidInput, "not compressed")),
        "too large inside": (
            ZIPPED,
            gzip.compress(bytes(2 * limits.WEBHOOK_BYTES)),
            Fails(TooLarge),
        ),
        "a payload that is no object": (FORM, b"payload=1", {"payload": "1"}),
        "too many fields": (FORM, b"a=1&" * 1001, Fails(InvalidInput, "1000 fields")),
        "parts": (PARTS, PART + b"--b--", {"a": "1"}),
        "too many parts": (PARTS, PART * 1001 + b"--b--", Fails(InvalidInput, "1000 fields")),
    }
)
def test_a_body(headers, body, expected):
    found = outcome(payload_of, headers, body)
    assert getattr(found, "body", found) == expected


def test_the_headers_of_the_transport_are_left_out():
    assert payload_of({"Host": "a", "X-Shop": "b"}, b"").headers == {"x-shop": "b"}


@cases(
    {"small": ({}, 2**15, True), "large": ({}, 2**15 + 1, False), "compressed": (ZIPPED, 1, False)}
)
def test_which_body_is_read_at_once(headers, size, expected):
    assert is_quick(headers, bytes(size)) == expected


@cases(
    {
        "Bitbucket's own server": ({"x-event-key": "push", "x-request-id": "1"}, "1"),
        "a proxy": ({"x-request-id": "1"}, ""),
        "the longest id": ({"webhook-id": "a" * 256}, "a" * 256),
        "a longer one": ({"webhook-id": "a" * 257}, ""),
        "not ASCII": ({"webhook-id": "ä"}, ""),
        "not printable": ({"webhook-id": "a\t"}, ""),
    }
)
def test_the_id_of_a_delivery(headers, expected):
    assert sender.known_by(headers, b"") == expected


@cases(
    {
        "no id": ("", "1", "webhook-id"),
        "a dot would move the signed parts": ("a.b", "1", "webhook-id"),
        "a time in other digits": ("a", "²", "missing or invalid"),
        "a negative time": ("a", "-1", "missing or invalid"),
        "an endless time": ("a", "1" * 13, "missing or invalid"),
    }
)
def test_a_malformed_standard_webhook(id_, stamp, words):
    headers = {"webhook-id": id_, "webhook-timestamp": stamp}
    assert prove("standard", ["whsec_a2V5"], headers, b"", 1) == Unproven(Says(words))


CHALLENGE = {"type": "url_verification", "challenge": "c"}


@cases(
    {
        "Slack's test": (SLACK, CHALLENGE, '{"challenge": "c"}', "json_200", 2000),
        "from another sender": ({}, CHALLENGE, "", "json", 9000),
        "another type": (SLACK, CHALLENGE | {"type": "event"}, "", "json_200", 2000),
        "no challenge": (SLACK, {"type": "url_verification"}, "", "json_200", 2000),
        "a text": (SLACK, "command", "", "json_200", 2000),
    }
)
def test_the_answer_to_a_sender(headers, body, answer, manner, patience_ms):
    assert sender.answer_to_test(headers, body) == answer
    assert sender.manner_of(headers, body) == manner
    assert sender.patience_ms(headers, 9000) == patience_ms
