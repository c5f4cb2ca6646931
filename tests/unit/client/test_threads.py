"""The threads of a web server make their first calls at the same time."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

# An annotation is evaluated when its type is first decoded, so the second thread starts right then.
PROGRAM = """
import threading
import msgspec
from jobd.api.base.exchange import ApiReply
from jobd.client.operation import decoded

def call():
    print(decoded(ApiReply(200, {}, b'{"item": {"count": 7}}'), Page).item.count)

def int_after_another_call():
    if second.ident is None:
        second.start()
        second.join()
    return int

class Item(msgspec.Struct):
    count: "int_after_another_call()"

class Page(msgspec.Struct):
    item: Item

second = threading.Thread(target=call)
call()
"""


def test_two_threads_decode_the_first_response_of_a_type():
    done = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, check=False)
    assert (done.returncode, done.stdout) == (0, b"7\n7\n"), done.stderr
