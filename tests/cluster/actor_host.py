"""A program with named actors, which also runs with JobD 0.7.0: `python actor_host.py NAME...`.

It prints its process id when the actors have their names, and ends with its input.
"""

import os
import signal
import subprocess
import sys
import time
from contextlib import contextmanager

import actors
from jobd.client import Client


@actors.remote
class Helper:
    def __init__(self):
        self.total = 0

    def add(self, amount):
        self.total += amount
        return self.total

    @actors.method(scope="read")
    def pid(self):
        return os.getppid()

    def square(self, number):
        return number * number, os.getppid()

    def count(self, end):
        yield from range(end)

    def sleep(self, seconds):
        time.sleep(seconds)

    def die(self):
        os.kill(os.getppid(), signal.SIGKILL)
        signal.pause()

    def add_to(self, other, amount):
        return other.add.remote(amount).get(timeout=60)

    def add_by_name(self, name, amount):
        return actors.get_actor(name).add.remote(amount).get(timeout=60)

    def spawn(self):
        return {"child": Helper.remote()}


@contextmanager
def hosting(node, *names, token=None, python=sys.executable):
    """Run this program as a client of a node, and yield its process id."""
    variables = {"JOBD_ADDRESS": node.at["cluster"], "JOBD_TOKEN": token or node.token}
    with subprocess.Popen(
        [python, __file__, *names],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        env=os.environ | variables | {"PYTHONSAFEPATH": "1"},
    ) as program:
        try:
            yield int(program.stdout.readline())
        finally:
            program.kill()


if __name__ == "__main__":
    Client().connect_actors()
    for each in sys.argv[1:]:
        Helper.options(name=each).remote()
    sys.stdout.write(f"{os.getpid()}\n")
    sys.stdout.flush()
    sys.stdin.read()
