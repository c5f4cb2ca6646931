"""A program that never closes its clients exits without a traceback."""

import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

PROGRAM = """
import asyncio, jobd
from jobd.client import Client

@jobd.job
def double(x):
    return 2 * x

async def main():
    call = await double.submit_async(1)
    call.cancel()
    try:
        await call.result_async()
    except jobd.JobFailed:
        print("cancelled")

if __name__ == "__main__":
    client = Client()
    client.status()
    asyncio.run(main())
"""


def test_forgotten_clients_end_quietly(door, tmp_path):
    (tmp_path / "program.py").write_text(PROGRAM)
    env = os.environ | {"JOBD_ADDRESS": door.address, "JOBD_TOKEN": door.token}
    command = [sys.executable, "program.py"]
    done = subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, text=True)
    assert (done.stdout, done.stderr) == ("cancelled\n", "")
