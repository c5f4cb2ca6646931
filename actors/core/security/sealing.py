"""Encrypt secrets at rest with one cluster key (the sealing key), which is wrapped for each node.

    secret/<name>             the value, encrypted with the sealing key of a generation
    sealkey/<gen>/<node>      that sealing key, wrapped with the node's X25519 key
    <data>/keys/node.x25519   the node's private key, without which nothing can be decrypted

Rules
1. The store, its log, its on-disk state and its backups contain only ciphertext.
2. A ciphertext is authenticated together with its name (or node) and generation, so one secret's
   bytes can't be decrypted under another name.
3. The private key is durable before anything is wrapped for it.
4. A new generation begins if there is none, or if the node has lost its key and no secrets are
   left. A key is never replaced if that would make secrets unreadable.
5. In a cluster, each node publishes its public key in its record. A node that can unwrap a sealing
   key wraps it for the nodes that lack it or whose key has changed. The node that creates a
   generation does so at once. Until then, secrets on those nodes are `Unavailable`, not lost.
6. A node that the cluster has forgotten leaves its wraps behind, and they mark their generations as
   exposed. The next secret begins a new generation. Earlier secrets stay readable as they are.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final, NamedTuple, Protocol

from actors import limits
from actors.core.store.txn import Check, Op, Txn, absent, at, exists
from actors.core.store.view import Entry, View
from actors.errors import InvalidInput, NotFound, SealingKeyLost, TooLarge, Unavailable
from actors.model import keys
from actors.model.codec import encode
from actors.model.secret import SealKey, Secret

_RESTORE: Final = (
    "restore keys/node.x25519 from a backup of this data directory; if the key is permanently "
    "lost, delete every secret and create them again"
)


class SealBox(Protocol):
    """The cryptography, and this node's key file. Calls may block for a moment.

    `context` is authenticated and not stored. What fails its check raises SealingKeyLost.
    """

    def public_key(self) -> bytes | None:
        """Return this node's public key, None while it has none. Raises SealingKeyLost."""

    def make_key(self) -> bytes:
        """Make this node's key, durably, and return its public part. Raises DataDirectory."""

    def new_sealing_key(self) -> bytes:
        """Return 256 random bits."""

    def wrap(self, key: bytes, context: bytes, recipient: bytes = b"") -> SealKey:
        """Wrap a sealing key for the owner of a public key, by default this node.

        Raises InvalidInput for what is not a public key.
        """

    def unwrap(self, wrapped: SealKey, context: bytes) -> bytes:
        """Return the sealing key that was wrapped for this node."""

    def seal(self, key: bytes, value: bytes, context: bytes) -> tuple[bytes, bytes]:
        """Return (nonce, ciphertext)."""

    def open(self, key: bytes, nonce: bytes, ciphertext: bytes, context: bytes) -> bytes:
        """Return the value."""


class Sealed(NamedTuple):
    """What a transaction needs to put a secret: with the first one comes the sealing key."""

    checks: tuple[Check, ...]
    ops: tuple[Op, ...]


class Vault:
    """Seals and opens secrets for one node. `box` is made when it is first needed."""

    def __init__(self, view: View, node: str, box: Callable[[], SealBox]) -> None:
        self._view = view
        self._node = node
        self._make_box = box
        self._made: SealBox | None = None
        self._public = b""
        self._keys: dict[int, tuple[int, bytes]] = {}  # generation -> (revision, sealing key)

    def prepare(self) -> None:
        """Load the cryptography and the key file; from any thread. Raises SealingKeyLost."""
        self._box.public_key()

    @property
    def public_key(self) -> bytes:
        """This node's public key, empty until it is ready for other nodes."""
        return self._public

    def make_ready(self) -> None:
        """Have a key, so that other nodes can wrap for this one; from any thread.

        Raises SealingKeyLost, DataDirectory.
        """
        self._public = self._box.public_key() or self._box.make_key()

    def wraps(self, now_ms: int) -> Iterator[tuple[str, Txn]]:
        """Yield what wraps sealing keys for the nodes that lack them, by place (rule 5)."""
        if not self._public:
            return
        for place, entry in list(self._view.scan(keys.seal_keys())):
            if keys.last(place) == self._node and entry.record.recipient == self._public:
                generation = keys.seal_key_generation(place)
                for node, public, seen in self._others(generation):
                    op = self._wrap_for(node, public, generation, self._unwrapped(generation))
                    yield op[0], Txn(seen, (op,), now_ms=now_ms)

    def _others(self, generation: int) -> Iterator[tuple[str, bytes, tuple[Check, ...]]]:
        """Yield nodes without a wrap for their present key, with what that was seen by."""
        for name, entry in self._view.scan(keys.NODES):
            node, public = keys.last(name), entry.record.seal_key
            place = keys.seal_key(generation, node)
            wrapped = self._view.get(place)
            if not public or node == self._node:
                continue
            if wrapped is None:
                yield node, public, (at(name, entry.revision), absent(place))
            elif wrapped.record.recipient != public:
                yield node, public, (at(name, entry.revision), at(place, wrapped.revision))

    def _wrap_for(self, node: str, public: bytes, generation: int, key: bytes) -> Op:
        wrapped = self._box.wrap(key, _wrap_context(node, generation), public)
        return keys.seal_key(generation, node), encode(wrapped)

    def check(self) -> None:
        """Raise SealingKeyLost when there are secrets that this node can't open.

        Raises Unavailable while it can't yet.
        """
        if self._view.count("secret"):
            self._wrapped(self._generation())

    def seal(self, name: str, value: bytes, now_ms: int) -> Sealed:
        """Return what puts a secret, sealed.

        Raises InvalidInput for what can't be an environment's value, TooLarge, SealingKeyLost,
        Unavailable.
        """
        _check_value(value)
        generation, key, first = self._sealing_key()
        nonce, ciphertext = self._box.seal(key, value, _secret_context(name, generation))
        secret = Secret(generation, nonce, ciphertext, now_ms)
        put: Op = (keys.secret(name), encode(secret))
        return Sealed(first.checks, (*first.ops, put))

    def open(self, name: str) -> str:
        """Return a secret's value. Raises NotFound, SealingKeyLost, Unavailable."""
        entry = self._view.get(keys.secret(name))
        if entry is None:
            raise NotFound(
                f"there is no secret {name}", remedy=f"create it with `jobctl secret put {name}`"
            )
        secret = entry.record
        key = self._unwrapped(secret.generation)
        context = _secret_context(name, secret.generation)
        return self._box.open(key, secret.nonce, secret.ciphertext, context).decode()

    # -- the sealing key

    @property
    def _box(self) -> SealBox:
        if self._made is None:
            self._made = self._make_box()
        return self._made

    def _generation(self) -> int:
        """Return the newest generation of the sealing key; 0 when there is none."""
        newest = 0
        for key, _ in self._view.scan(keys.seal_keys()):
            newest = max(newest, keys.seal_key_generation(key))
        return newest

    def _sealing_key(self) -> tuple[int, bytes, Sealed]:
        """Return the generation to seal with, its key, and what makes it if it is a new one."""
        generation, public = self._generation(), self._box.public_key()
        if generation:
            try:
                key = self._unwrapped(generation)
            except (SealingKeyLost, Unavailable):
                if self._view.count("secret"):
                    raise
            else:
                others = _wrapped_for(self._view, generation) - {self._node}
                if all(self._view.get(keys.node(node)) is not None for node in others):
                    still_known = tuple(exists(keys.node(node)) for node in sorted(others))
                    return generation, key, Sealed(still_known, ())
        if public is None:
            self._box.make_key()
        key = self._box.new_sealing_key()
        return generation + 1, key, self._first_wrap(generation + 1, key)

    def _first_wrap(self, generation: int, key: bytes) -> Sealed:
        place = keys.seal_key(generation, self._node)
        wrapped = self._box.wrap(key, _wrap_context(self._node, generation))
        others = [
            self._wrap_for(node, public, generation, key)
            for node, public, _ in self._others(generation)
        ]
        # Another node may begin the same generation now, perhaps without a wrap for this node.
        nodes = {self._node, *(keys.last(name) for name, _ in self._view.scan(keys.NODES))}
        is_first = tuple(absent(keys.seal_key(generation, node)) for node in sorted(nodes))
        return Sealed(is_first, ((place, encode(wrapped)), *others))

    def _wrapped(self, generation: int) -> Entry[SealKey]:
        """Return the sealing key as it is wrapped for this node's key."""
        entry = self._view.get(keys.seal_key(generation, self._node))
        public = self._box.public_key()
        if entry is not None and entry.record.recipient == public:
            return entry
        if names := ", ".join(self._holders(generation)):
            raise Unavailable(
                "this node has not yet received the encryption key for secrets (generation "
                f"{generation})",
                remedy=f"{names} can share the key: start one of them, and try again in a moment",
            )
        if entry is None:
            raise SealingKeyLost(
                "this node never received the encryption key for secrets (generation "
                f"{generation})",
                remedy=_RESTORE,
            )
        how = "missing" if public is None else "not the key that its secrets were encrypted for"
        raise SealingKeyLost(f"this node's key is {how}", remedy=_RESTORE)

    def _holders(self, generation: int) -> Iterator[str]:
        """Yield the names of the other nodes that the sealing key is wrapped for."""
        for name, entry in self._view.scan(keys.NODES):
            node = keys.last(name)
            if node != self._node and self._view.get(keys.seal_key(generation, node)) is not None:
                yield entry.record.name

    def _unwrapped(self, generation: int) -> bytes:
        entry = self._wrapped(generation)
        known = self._keys.get(generation)
        if known is not None and known[0] == entry.revision:
            return known[1]
        key = self._box.unwrap(entry.record, _wrap_context(self._node, generation))
        self._keys[generation] = (entry.revision, key)
        return key


def exposed_generations(view: View, own_node: str) -> set[int]:
    """Return the generations whose sealing key a forgotten node has received (rule 6)."""
    return {
        keys.seal_key_generation(place)
        for place, _ in view.scan(keys.seal_keys())
        if keys.last(place) != own_node and view.get(keys.node(keys.last(place))) is None
    }


def _wrapped_for(view: View, generation: int) -> set[str]:
    return {keys.last(place) for place, _ in view.scan(keys.seal_key(generation, ""))}


def rewrapped(view: View, box: SealBox, old: str, new: str, new_key: bytes = b"") -> tuple[Op, ...]:
    """Return what wraps the sealing keys of one node's name for another name of it (rule 2).

    For a restored node, which has the old one's key file; what that does not open stays as it is.
    If the restored node has a `new_key`, the old node lives on and keeps its wraps.
    Raises SealingKeyLost for a key that is damaged.
    """
    ops: list[Op] = []
    for place, entry in view.scan(keys.seal_keys()):
        if keys.last(place) == old and entry.record.recipient == box.public_key():
            generation = keys.seal_key_generation(place)
            key = box.unwrap(entry.record, _wrap_context(old, generation))
            wrapped = box.wrap(key, _wrap_context(new, generation), new_key)
            if not new_key:
                ops.append((place, None))
            ops.append((keys.seal_key(generation, new), encode(wrapped)))
    return tuple(ops)


def _check_value(value: bytes) -> None:
    if not value:
        raise InvalidInput("a secret can't be empty")
    if len(value) > limits.SECRET_BYTES:
        raise TooLarge(
            f"a secret can be at most {limits.SECRET_BYTES} bytes (SECRET_BYTES)",
            remedy="Split the value into several secrets.",
        )
    try:
        text = value.decode()
    except UnicodeDecodeError:
        text = "\0"
    if "\0" in text:
        raise InvalidInput(
            "a secret must be UTF-8 text without NUL characters, like an environment variable",
            remedy="encode binary data, for example with base64",
        )


def _secret_context(name: str, generation: int) -> bytes:
    return f"{keys.secret(name)} {generation}".encode()


def _wrap_context(node: str, generation: int) -> bytes:
    return keys.seal_key(generation, node).encode()
