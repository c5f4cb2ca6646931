"""TLS with the standard library's `ssl`: the node's listener, and the client's pinned CA."""

from typing import Final

# Every certificate of the cluster has this name. Clients that pin the CA check it instead of the
# address, so a node can move. The domain `internal` is reserved for private use.
FIXED_NAME: Final = "jobd.internal"
KEY_PIN: Final = "sha256//"  # in place of a CA, this precedes the digest of one public key
