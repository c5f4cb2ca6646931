"""Measure a local port that leads to tests/integration/tunnels/server.py, and print JSON.

`tunnel_client.py PORT MEASUREMENT`. It is a program of its own so that it can run in a namespace.
"""

import json
import socket
import sys
import threading
import time

BLOCKS = 300  # of about 1 MB


def connect(command):
    connection = socket.create_connection(("127.0.0.1", int(sys.argv[1])), timeout=60)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.sendall(f"{command}\n".encode())
    return connection


def echo_ms(connection):
    began = time.perf_counter()
    connection.sendall(b"x")
    assert connection.recv(1) == b"x"
    return (time.perf_counter() - began) * 1000


def fetch(connection, sizes):
    buffer = bytearray(2**20)
    while size := connection.recv_into(buffer):
        sizes.append(size)


def download():
    began, sizes = time.perf_counter(), []
    fetch(connect(f"download {BLOCKS}"), sizes)
    return [sum(sizes) / 1e6 / (time.perf_counter() - began)]


def upload():
    began, connection, block = time.perf_counter(), connect("count"), bytes(10**6)
    for _ in range(BLOCKS):
        connection.sendall(block)
    connection.shutdown(socket.SHUT_WR)
    assert int(connection.recv(100)) == BLOCKS * len(block)
    return [BLOCKS / (time.perf_counter() - began)]


def round_trips():
    connection = connect("echo")
    return [echo_ms(connection) for _ in range(500)][1:]


def new_connections():
    def first_echo_ms():
        began = time.perf_counter()
        with connect("echo") as connection:
            echo_ms(connection)
        return (time.perf_counter() - began) * 1000

    return [first_echo_ms() for _ in range(20)]


def keystrokes():
    """Return the delay of each keystroke during six downloads, and last their total in Mbit/s."""
    connection, sizes, delays = connect("echo"), [], []
    echo_ms(connection)
    began = time.perf_counter()
    for _ in range(6):
        threading.Thread(target=fetch, args=(connect("download 1000"), sizes), daemon=True).start()
    while time.perf_counter() < began + 20 or len(delays) < 3:
        time.sleep(0.1)
        delays.append(echo_ms(connection))
    return [*delays, sum(sizes) * 8 / 1e6 / (time.perf_counter() - began)]


if __name__ == "__main__":
    print(json.dumps(globals()[sys.argv[2]]()))
