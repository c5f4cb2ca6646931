"""The API: route definitions and their typed handlers, independent of the transport.

HTTP and ZeroMQ serve the same route table, so each scope, check and limit is written
once and applies to both.
"""
