"""The gateway's server: it authenticates each connection, and serves it according to its purpose.

Invariants
1. A holder needs the password, and a keeper needs the ticket of its attempt.
2. Only the newest connection with the highest epoch can start, kill or forget an attempt.
"""

from __future__ import annotations

import asyncio
import hashlib
import hmac
import shutil
import ssl
import sys
import tempfile
import time
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.job_folders.other_files import Pace
from actors.core.supervisor.pools.ray_memory import Weighing, Weight
from actors.limits import (
    DISK_LOW_FLOORS,
    RAY_GATEWAY_FREE_BYTES,
    RAY_GATEWAY_IDLE_S,
    RAY_GATEWAY_KEEP_S,
)
from actors.runners.ray_gateway import CERTIFICATE, PASSWORD_DIGEST, PRIVATE_KEY
from actors.runners.ray_gateway.attempts import Attempts
from actors.runners.ray_gateway.cluster import Cluster
from actors.runners.ray_gateway.record import Record
from actors.runners.ray_gateway.reporter import Reporter
from actors.runners.ray_gateway.shared_files import Contents
from actors.runners.ray_gateway.start_permits import StartPermits
from actors.runners.ray_gateway.storage import Blob
from actors.runners.ray_gateway.wire import (
    PROTOCOL,
    Channel,
    Failed,
    Launch,
    Message,
    archives_of,
    cancel,
    in_time,
    until_first,
)

_FIRST_BYTES: Final = 4096  # of the message that precedes authentication
_STRANGERS: Final = 1024  # connections that haven't authenticated yet; more are closed
_LOOK_S: Final = 30.0  # between two lists of its attempts, and two checks whether it is unused
# A holder of 0.9.0 uses only the features that the `welcome` lists.
_FEATURES: Final = ("secret_files", "datasets", "state", "packages", "shared_files")


class Gateway:
    """`identity` is the folder with its certificate, its key and the digest of its password."""

    def __init__(self, cluster: Cluster, identity: Path, permits: StartPermits) -> None:
        self.attempts = Attempts(cluster, permits, self._changed)
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.minimum_version = ssl.TLSVersion.TLSv1_3
        self.tls.num_tickets = 0
        self.tls.load_cert_chain(identity / CERTIFICATE, identity / PRIVATE_KEY)
        self._password_digest = (identity / PASSWORD_DIGEST).read_text()
        self._version = cluster.version
        self._epoch = 0
        self._holder: Reporter | None = None
        self._held_at = time.monotonic()
        self._strangers = 0
        self._pace = Pace()
        self._room_bytes = sys.maxsize  # for other files on the holder, until it says so
        self._retired = asyncio.Event()

    async def run(self) -> str:
        """Return why the gateway should exit, when that time has come."""
        explaining = asyncio.create_task(self.attempts.explain_waits())
        try:
            while not (why := self._why_over()):
                with suppress(asyncio.TimeoutError):
                    await asyncio.wait_for(self._retired.wait(), min(_LOOK_S, RAY_GATEWAY_IDLE_S))
                if self._holder is not None:
                    self._holder.channel.post("listed", keys=list(self.attempts.records))
        finally:
            explaining.cancel()
        self._retired.set()
        return why

    def _why_over(self) -> str:
        if self._retired.is_set():
            return "a gateway of another release of JobD replaces it"
        records, alone_s = self.attempts.records.values(), time.monotonic() - self._held_at
        if self._holder is not None or any(record.keeper and not record.end for record in records):
            return ""
        is_over = alone_s >= (RAY_GATEWAY_KEEP_S if records else RAY_GATEWAY_IDLE_S)
        return f"no JobD node has used it for {alone_s:.0f} s" if is_over else ""

    def _changed(self, record: Record) -> None:
        if self._holder is not None:
            self._holder.changed(record)

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Serve one connection. A peer that breaks the protocol is disconnected."""
        try:
            channel = Channel(reader, writer)
            if self._strangers < _STRANGERS:
                await self._serve(channel, await self._first_message(channel))
        except (OSError, KeyError, TypeError, ValueError):
            writer.transport.abort()
        finally:
            writer.close()

    async def _first_message(self, channel: Channel) -> Message:
        self._strangers += 1
        try:
            return (await in_time(channel.receive(_FIRST_BYTES)))[0]
        finally:
            self._strangers -= 1

    async def _serve(self, channel: Channel, first: Message) -> None:
        if first["op"] == "claim":
            await self._serve_keeper(channel, self.attempts.records[first["key"]], first["ticket"])
            return
        digest = hashlib.sha256(str(first["password"]).encode()).hexdigest()
        if not hmac.compare_digest(digest, self._password_digest):
            channel.post("refused", problem="credential")
        elif first["epoch"] < self._epoch:
            channel.post("refused", problem="fenced")
        elif first["op"] == "hold" and not self._retired.is_set():
            await self._serve_holder(channel, first["epoch"])
        elif first["op"] == "put":
            await self._receive_files(channel, first["digest"])
        elif first["op"] == "get":
            record = self.attempts.records[first["key"]]
            results = {"output": record.output, "artifacts": record.artifacts}
            if (part := first["part"]) in results:
                await _send(channel, results[part])
            else:
                await _send(channel, record.copies[part].numbered(first["number"]))

    # -- the holder

    async def _serve_holder(self, channel: Channel, epoch: int) -> None:
        if self._holder is not None:
            self._holder.channel.abort()
        holder = Reporter(channel)
        self._holder, self._epoch = holder, epoch
        keys = list(self.attempts.records)
        channel.post(
            "welcome", protocol=PROTOCOL, version=self._version, keys=keys, understands=_FEATURES
        )
        helpers = [asyncio.create_task(holder.run()), asyncio.create_task(channel.watch())]
        try:
            while True:
                message, data = await channel.receive()
                if self._holder is not holder or self._retired.is_set():
                    return
                self._obey(holder, message, data)
        finally:
            if self._holder is holder:
                self._holder, self._held_at = None, time.monotonic()
            await cancel(*helpers)

    def _obey(self, holder: Reporter, message: Message, data: bytes) -> None:
        record = self.attempts.records.get(message.get("key", ""))
        match message["op"]:
            case "attach":
                record = self.attempts.attach(message["key"], message["launch"], data)
                holder.follow(record, message["position"])
                _ask_for_files(holder.channel, record)
            case "room":
                self._room_bytes = message["size_bytes"]
            case "wants":
                for each in self.attempts.records.values():
                    _ask_for_files(holder.channel, each)
            case "kill" if record is not None and record.end is None:
                record.kill(message["reason"], message["grace_s"], is_ctrl_c=message["is_ctrl_c"])
            case "forget":
                holder.forget(message["key"])
                self.attempts.forget(message["key"])
            case "retire" if not self.attempts.records:
                self._retired.set()

    async def _receive_files(self, channel: Channel, digest: str) -> None:
        blob, error = Blob(), ""
        try:
            async for piece in channel.pieces():
                blob.append(piece)
                if blob.error or digest not in self.attempts.archives:  # or nobody needs them
                    error = f"its files can't be kept: {blob.error}"
                    break
        except Failed as failure:
            error = str(failure)
        archive = self.attempts.archives.get(digest)
        if archive is not None and not archive.is_settled.is_set():
            archive.blob, archive.error = blob, error
            archive.is_settled.set()
            if error:  # a later attempt may have more luck
                del self.attempts.archives[digest]
        channel.post("done")

    # -- keepers

    async def _serve_keeper(self, channel: Channel, record: Record, ticket: str) -> None:
        if not hmac.compare_digest(ticket, record.ticket):
            return
        if (claimed := self.attempts.claim(record, channel)) is None:
            return
        launch, given = claimed
        channel.post("launch", given, launch=launch)
        try:
            if archives_of(launch):
                await self._supply(channel, record, launch)
            if launch["python"] and launch["python"]["dependencies"]:
                record.wait_for("its dependencies are being installed on its Ray worker")
            del launch, given, claimed  # the gateway has no further use for the secrets
            while record.end is None and record.eviction is None:
                message, data = await channel.receive()
                if message["op"] == "weighed" and record.weighing is None:
                    weight = Weight(*message["weight"])
                    record.weighing = Weighing(message["machine"], time.monotonic(), weight)
                    self.attempts.weighings.append(record.weighing)
                elif message["op"] == "reserve":
                    wait_s = self._pace.reserve(message["size_bytes"])
                    channel.post("reserved", wait_s=wait_s, room_bytes=self._room_for_other_files())
                record.take(message, data)
                await asyncio.sleep(0)
        finally:
            record.has_keeper_left.set()

    def _room_for_other_files(self) -> int:
        """Like the holder, the head keeps more room for artifacts and checkpoints."""
        free_bytes = shutil.disk_usage(tempfile.gettempdir()).free
        return min(self._room_bytes, free_bytes - DISK_LOW_FLOORS * RAY_GATEWAY_FREE_BYTES)

    async def _supply(self, channel: Channel, record: Record, launch: Launch) -> None:
        """Send the archives that a keeper wants, and get those from the holder that are missing."""
        record.is_receiving_files = True
        names = {e["digest"]: f"the dataset {e['name']} is" for e in launch["datasets"]}
        record.wait_for("its Ray worker is preparing its files")
        while (message := (await channel.receive())[0])["op"] == "want":
            if message["digest"] not in archives_of(launch):
                raise ValueError("the archive belongs to another attempt")
            digest, files = message["digest"], record.files
            record.wait_for(f"{names.get(digest, 'its files are')} being sent to its Ray worker")
            if digest != launch["files"]:
                files = await self._dataset(record, digest)
            await channel.send("size", size_bytes=files.size)
            await _send(channel, files)
        record.is_receiving_files, record.archive, record.files = False, None, Blob()
        channel.post("go")
        record.take(message, b"")  # `ready`, or its end

    async def _dataset(self, record: Record, digest: str) -> Blob:
        archive = record.archive = self.attempts.archive(digest)
        if self._holder is not None:
            _ask_for_files(self._holder.channel, record)
        await until_first(archive.is_settled.wait(), record.has_ended.wait())
        if archive.error and record.end is None:
            record.abandon(reason="spawn", obstacle="files", detail=archive.error)
        return archive.blob


def _ask_for_files(channel: Channel, record: Record) -> None:
    if record.archive and not record.archive.is_settled.is_set():
        channel.post("want", key=record.key, digest=record.archive.digest)


async def _send(channel: Channel, blob: Contents) -> None:
    for piece in blob.pieces():
        await channel.send("piece", piece)
    channel.post("done")
