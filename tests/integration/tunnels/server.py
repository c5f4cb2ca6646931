"""The program of a job with a port. The first line of a connection says what to do with it."""

import hashlib
import os
import socket
import socketserver
import struct
import sys

BLOCK = bytes(range(251)) * 4096


class Handler(socketserver.StreamRequestHandler):
    disable_nagle_algorithm = True

    def handle(self):
        name, *arguments = self.rfile.readline().decode().split() or ["echo"]
        getattr(self, name)(*map(int, arguments))

    def echo(self):
        while data := self.rfile.read1(2**18):
            self.wfile.write(data)

    def digest(self):
        self.wfile.write(hashlib.file_digest(self.rfile, "sha256").digest())

    def count(self):
        pieces = iter(lambda: self.rfile.read1(2**18), b"")
        self.wfile.write(b"%d" % sum(map(len, pieces)))

    def download(self, blocks):
        for _ in range(blocks):
            self.wfile.write(BLOCK)

    def last_words(self, blocks):
        self.download(blocks)
        os._exit(0)

    def reset(self):
        self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        os.close(self.connection.detach())


class Server(socketserver.ThreadingTCPServer):
    address_family = socket.AF_INET6 if ":" in sys.argv[-1] else socket.AF_INET
    allow_reuse_address = daemon_threads = True
    request_queue_size = 512

    def handle_error(self, *_):
        pass


if __name__ == "__main__":
    with Server((sys.argv[2], int(sys.argv[1])), Handler) as server:
        os.write(1, b"%d\n" % server.server_address[1])
        server.serve_forever()
