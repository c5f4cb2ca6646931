"""Kafka's messages and their binary form, without any I/O.

Versions with tagged fields are declared only if a request has no others, because every client still
speaks the older versions.
"""
