"""Calls a definition in another process. Pickle stands in for the actors' codec of values."""

import os
import pickle
import subprocess
import sys
from functools import partial

import msgspec

from actors.sent_code.code import Code
from actors.sent_code.loading import load

PYTHON = os.environ.get("FAR_PYTHON", sys.executable)


def packed(definition):
    from actors.sent_code.gathering import gather

    code, values = gather(getattr(definition, "wrapped", definition))
    return msgspec.msgpack.encode(code), {name: pickle.dumps(each) for name, each in values.items()}


def unpacked(code, values):
    readers = {name: partial(pickle.loads, each) for name, each in values.items()}
    return load(msgspec.msgpack.decode(code, type=Code), readers)


def far(definition, expression="it()"):
    """Print the value of an expression in a new process, where `it` is the definition."""
    sys.stdout.flush()
    program = f"from {__name__} import serve; serve()"
    request = pickle.dumps((packed(definition), expression))
    subprocess.run([PYTHON, "-c", program], input=request, check=True)


def serve():
    sent, expression = pickle.load(sys.stdin.buffer)
    sys.stdout.write(f"{eval(f'({expression})', {'it': unpacked(*sent)})}\n")


def refusal(definition):
    try:
        packed(definition)
    except TypeError as error:
        sys.stdout.write(f"{error}\n")
