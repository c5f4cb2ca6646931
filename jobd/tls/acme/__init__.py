"""Obtain a certificate that browsers trust, from an authority that speaks ACME (RFC 8555)."""

from typing import Final

LETS_ENCRYPT: Final = "https://acme-v02.api.letsencrypt.org/directory"
# The condition of a node whose last order has failed.
ACME_FAILED: Final = "acme_failed"
