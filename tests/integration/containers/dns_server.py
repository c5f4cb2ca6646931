"""`dns_server.py ADDRESS ANSWER`: a DNS server that gives every name the same IPv4 address."""

import socket
import struct
import sys

if __name__ == "__main__":
    address, answer = sys.argv[1:]
    header = struct.pack("!5H", 0x8180, 1, 1, 0, 0)  # a response with a question and an answer
    record = struct.pack("!3HIH", 0xC00C, 1, 1, 60, 4) + socket.inet_aton(answer)
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind((address, 53))
        while True:
            query, client = server.recvfrom(512)
            server.sendto(query[:2] + header + query[12:] + record, client)
