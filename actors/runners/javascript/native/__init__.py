"""Cryptography and compression for scripts, computed inside the worker's sandbox.

A script leaves a request in its outbox as it does for any other call, and the worker answers it
between two steps of the script. The job's timeout therefore covers the work.

An AES-GCM `iv` must have 8 to 128 bytes, and a private RSA key in JWK format must include its prime
factors.
"""

from __future__ import annotations
