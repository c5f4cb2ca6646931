"""A user's program on a machine that can reach only the port of JOBD_URL."""

import asyncio
import os
import sys
from pathlib import Path
from urllib.parse import urlsplit

import jobd


@jobd.job
def square(x: int) -> int:
    return x * x


@jobd.job(files=["large"])
def size() -> int:
    return Path("large").stat().st_size


@jobd.job(durable=True)
def fourth_power(x: int) -> int:
    return square.submit(square.submit(x).result()).result()


@jobd.server
class Echo:
    def echo(self, text: str) -> str:
        return text


def firewall(event, arguments):
    """The client also tries a cluster port with a plain socket before it uses ZeroMQ."""
    if event == "socket.connect" and arguments[1][1] != urlsplit(os.environ["JOBD_URL"]).port:
        raise SystemExit(f"the program has tried to connect to {arguments[1]}")


async def awaited() -> int:
    return await (await square.submit_async(5)).result_async()


if __name__ == "__main__":
    sys.addaudithook(firewall)
    Path("large").write_bytes(os.urandom(3_000_000))
    assert size.submit().result() == 3_000_000
    assert asyncio.run(awaited()) == 25
    assert list(square.map(range(4))) == [0, 1, 4, 9]
    assert fourth_power.submit(2).result() == 16
    assert Echo.deploy(name="echo").echo("a") == jobd.get_server("echo").echo("a") == "a"
