"""A stand-in for a PyTorch script, which needs its worker and its output to save on TERM."""

# ruff: noqa: T201

import ctypes
import mmap
import multiprocessing
import os
import signal
import subprocess
import sys
import time
from pathlib import Path


def load(name: str, ready) -> None:
    Path("/proc/self/comm").write_text(name)
    if name == "pt_data_worker":
        signal.signal(signal.SIGTERM, lambda *_: os._exit(1))
    ready.send(True)
    time.sleep(600)


def train(method: str, name: str = "pt_data_worker") -> None:
    ours, theirs = multiprocessing.Pipe()
    worker = multiprocessing.get_context(method).Process(target=load, args=(name, theirs))
    worker.start()
    ours.recv()
    signals = []
    number = signal.Signals[os.environ.get("SAVES_ON", "SIGTERM")]
    signal.signal(number, lambda *_: signals.append(1))
    print("up")
    while not signals:
        time.sleep(0.01)
    worker.join(None if name == "awaited" else 0.2)
    print(f"signals={len(signals)} worker={worker.is_alive()}")
    os._exit(0)


def launch(name: str, *arguments: str) -> None:
    Path("/proc/self/comm").write_text(name)
    signal.signal(signal.SIGTERM, lambda *_: (os.killpg(rank.pid, signal.SIGKILL), sys.exit()))
    rank = subprocess.Popen([sys.executable, __file__, *arguments], start_new_session=True)
    time.sleep(600)


if __name__ == "__main__":
    library = ctypes.CDLL(None).memfd_create(b"libtorch", 1)
    os.truncate(library, 1)
    with mmap.mmap(library, 1):
        launch(*sys.argv[2:]) if sys.argv[1] == "launch" else train(*sys.argv[1:])
