"""The `ObjectStore` port, through botocore, which the extra `s3` installs.

Left to itself, botocore takes settings and credentials from the environment, from `~/.aws` and from
the metadata service of a cloud machine, and falls back to the hosts of AWS. All of that is switched
off here: a request goes to the configured endpoint with the given credentials, or it isn't sent.
"""

from __future__ import annotations

import base64
import hashlib
import logging
import os
import threading
import time
from collections.abc import Callable, Generator, Iterable, Iterator
from concurrent.futures import Future, wait
from contextlib import closing, contextmanager
from functools import cache, cached_property, partial
from typing import Any, Final, TypeVar

from actors import limits
from actors.core.files.transient import TRANSIENT_STATUSES
from actors.core.text.object_url import ObjectUrl
from actors.errors import InvalidInput
from actors.model import extras

_log = logging.getLogger(__name__)

T = TypeVar("T")
_PART_BYTES: Final = 8 * 1024 * 1024  # or more, if an object would have too many parts
_PARTS: Final = 10_000  # the most that S3 allows
_CONNECT_S: Final = 10
_SILENT_S: Final = 60
_TRIES: Final = 4  # by botocore, within a few seconds
_PAUSE_S: Final = 2.0  # between such rounds
_ABORT_S: Final = 5.0
_LOOK_S: Final = 0.1
_TRUST_REMEDY: Final = (
    "; if the server has a private CA, install its certificate on the node's machine, or set "
    "SSL_CERT_FILE for the node"
)


class S3Objects:
    """A connection to one endpoint. It loads botocore at its first use, which is in a thread.

    A request can't be interrupted, and a silent server can hold it for minutes. Each therefore has
    its own thread, which is left behind as soon as `check` raises.
    """

    def __init__(
        self,
        endpoint: str,
        region: str,
        access_key: str,
        secret_key: str,
        check: Callable[[], None] = lambda: None,
    ) -> None:
        self._check = check
        self._endpoint = endpoint.rstrip("/")
        self._region = region
        self._access_key = access_key
        self._secret_key = secret_key
        self._has_worked = False  # until then, a wrong endpoint is more likely than an outage

    def close(self) -> None:
        """Close the connections."""
        if "_client" in vars(self):
            self._client.close()

    def check(self, folder: ObjectUrl) -> None:
        """List one key. Credentials that may only write are denied this, which is no problem."""
        with self._explained(folder, harmless="AccessDenied"):
            self._request("list_objects_v2", Bucket=folder.bucket, Prefix=folder.key, MaxKeys=1)

    def paths(self, folder: ObjectUrl) -> Iterator[str]:
        """Yield the paths of the objects in a folder, without those that only mark a folder."""
        query = {"Bucket": folder.bucket, "Prefix": folder.key}
        with self._explained(folder):
            while True:
                page = self._request("list_objects_v2", **query)
                for found in page.get("Contents", ()):
                    if not found["Key"].endswith("/"):
                        yield found["Key"].removeprefix(folder.key)
                if not (token := page.get("NextContinuationToken")):
                    return
                if token == query.get("ContinuationToken"):
                    raise self._failure(folder, f"{self._endpoint} repeats a page of the listing")
                query["ContinuationToken"] = token

    def read(self, url: ObjectUrl) -> Generator[bytes, None, None]:
        """Yield the bytes of an object. A download that breaks continues where it stopped."""
        with self._explained(url), closing(_Download(self._client, url)) as download:
            self._retried(download.open)
            while piece := self._retried(download.read):
                yield piece

    def write(self, url: ObjectUrl, size_bytes: int, pieces: Iterable[bytes]) -> None:
        """Create or replace an object. A large object is sent in parts, one at a time."""
        target = {"Bucket": url.bucket, "Key": url.key}
        self._has_worked = True  # the node checked the storage before the job started
        with self._explained(url):
            if size_bytes <= _PART_BYTES:
                self._request("put_object", **target, **_with_md5(b"".join(pieces)))
                return
            target["UploadId"] = self._request("create_multipart_upload", **target)["UploadId"]
            try:
                self._write_parts(
                    target, _joined(pieces, max(_PART_BYTES, size_bytes // _PARTS + 1))
                )
            except BaseException:
                wait([_beside(partial(self._client.abort_multipart_upload, **target))], _ABORT_S)
                raise

    def _write_parts(self, target: dict[str, str], parts: Iterable[bytes]) -> None:
        sent = []
        for number, data in enumerate(parts, 1):
            answer = self._request("upload_part", **target, PartNumber=number, **_with_md5(data))
            sent.append({"PartNumber": number, "ETag": answer["ETag"]})
        try:
            self._request("complete_multipart_upload", **target, MultipartUpload={"Parts": sent})
        except self._client.exceptions.NoSuchUpload:  # an earlier try may have completed it
            if not self._consists_of(target, [part["ETag"] for part in sent]):
                raise

    def _consists_of(self, target: dict[str, str], tags: list[str]) -> bool:
        """Return whether an object's tag shows that it was made of the parts with these tags."""
        try:
            digests = b"".join(bytes.fromhex(tag.strip('"')) for tag in tags)
            head = self._request("head_object", Bucket=target["Bucket"], Key=target["Key"])
        except (ValueError, self._client.exceptions.ClientError):
            return False
        expected = f"{hashlib.md5(digests, usedforsecurity=False).hexdigest()}-{len(tags)}"
        return str(head.get("ETag")).strip('"') == expected

    def _request(self, operation: str, **parameters: object) -> Any:
        return self._retried(partial(getattr(self._client, operation), **parameters))

    def _retried(self, work: Callable[[], T]) -> T:
        deadline = None
        while True:
            try:
                result = self._awaited(work)
            except Exception as error:
                if not (self._has_worked and _is_transient(error)):
                    raise
                if deadline is None:
                    deadline = time.monotonic() + limits.S3_OUTAGE_S
                    _log.warning("retrying a transfer with %s", self._endpoint)
                if time.monotonic() >= deadline:
                    raise
                self._awaited(partial(time.sleep, _PAUSE_S))
            else:
                self._has_worked = True
                return result

    def _awaited(self, work: Callable[[], T]) -> T:
        self._check()
        future = _beside(work)
        while not wait([future], _LOOK_S).done:
            self._check()
        return future.result()

    @cached_property
    def _client(self) -> Any:
        from botocore.config import Config
        from botocore.configprovider import BOTOCORE_DEFAUT_SESSION_VARIABLES
        from botocore.credentials import CredentialResolver
        from botocore.session import Session

        # A setting is (its name in a file, its environment variable, its default, a conversion).
        settings = {
            name: (None, None, os.devnull if name.endswith("_file") else default, convert)
            for name, (_, _, default, convert) in BOTOCORE_DEFAUT_SESSION_VARIABLES.items()
        }
        session = Session(session_vars=settings)
        session.register_component("credential_provider", CredentialResolver([]))
        session.register_component("data_loader", _loader())
        session.register("before-send", self._check_destination)
        config = Config(
            signature_version="s3v4",
            s3={"addressing_style": "path", "use_accelerate_endpoint": False},
            proxies={},
            connect_timeout=_CONNECT_S,
            read_timeout=_SILENT_S,
            retries={"mode": "standard", "total_max_attempts": _TRIES},
            # Many compatible servers reject the checksums that AWS has added.
            request_checksum_calculation="when_required",
            response_checksum_validation="when_required",
        )
        client = session.create_client(
            "s3",
            region_name=self._region,
            endpoint_url=self._endpoint,
            aws_access_key_id=self._access_key,
            aws_secret_access_key=self._secret_key,
            config=config,
        )
        if self._endpoint.startswith("https:"):
            # botocore's bundle lacks the owner's own authority. Its option `verify` would replace
            # that bundle, and takes no folder, which is all that some builds of Python know.
            pools = client._endpoint.http_session._manager
            pools.connection_pool_kw["ssl_context"].load_default_certs()
        return client

    def _check_destination(self, request: Any, **_: object) -> None:
        if not request.url.startswith(f"{self._endpoint}/"):
            raise InvalidInput(f"a request would not go to the endpoint {self._endpoint}")

    @contextmanager
    def _explained(self, url: ObjectUrl, harmless: str | None = None) -> Iterator[None]:
        try:
            from botocore.exceptions import BotoCoreError, ClientError
            from urllib3.exceptions import HTTPError
        except ImportError:
            raise InvalidInput(f"this node lacks the S3 library; {extras.S3.remedy}") from None
        try:
            yield
        except ClientError as error:
            said = error.response.get("Error", {})
            if (code := said.get("Code", "")) != harmless:
                why = ": ".join(filter(None, (code, said.get("Message"))))
                raise self._failure(url, f"{self._endpoint} responded with {why}") from None
        except (BotoCoreError, HTTPError) as error:
            remedy = _TRUST_REMEDY if _is_untrusted(error) else ""
            raise self._failure(url, f"{error}{remedy}") from None

    def _failure(self, url: ObjectUrl, why: str) -> InvalidInput:
        for secret in (self._secret_key, self._access_key):  # a server may quote the request
            why = why.replace(secret, "***")
        return InvalidInput(f"{url}: {why.rstrip('.')}")


class _Download:
    """The body of an object. After an error, the next read requests the rest."""

    def __init__(self, client: Any, url: ObjectUrl) -> None:
        self._get = partial(client.get_object, Bucket=url.bucket, Key=url.key)
        self._url = url
        self._body: Any = None
        self._etag = ""
        self._offset = 0
        self._is_broken = False

    def open(self) -> None:
        response = self._get()
        self._body, self._etag = response["Body"], response.get("ETag", "")

    def read(self) -> bytes:
        if self._is_broken:
            self._resume()
        self._is_broken = True
        piece: bytes = self._body.read(limits.FILE_CHUNK_BYTES)
        self._is_broken = False
        self._offset += len(piece)
        return piece

    def _resume(self) -> None:
        from botocore.exceptions import ClientError

        self._body.close()
        changed = InvalidInput(f"{self._url} changed during the download; retry the job")
        try:
            response = self._get(Range=f"bytes={self._offset}-")
        except ClientError as error:
            if error.response["ResponseMetadata"]["HTTPStatusCode"] == 416:  # it is shorter now
                raise changed from None
            raise
        self._body = response["Body"]
        # Comparing the tags here also protects against a server that would ignore If-Match.
        if self._etag and response.get("ETag") != self._etag:
            raise changed
        start = response.get("ContentRange", "bytes 0-")
        if not (self._etag and start.startswith(f"bytes {self._offset}-")):
            raise InvalidInput(
                f"{self._url}: the download broke, and the server can't resume it; retry the job"
            )

    def close(self) -> None:
        if self._body is not None:
            wait([_beside(self._body.close)], _LOOK_S)  # it waits for a read that was left behind


def _is_transient(error: Exception) -> bool:
    from botocore import exceptions
    from urllib3.exceptions import HTTPError

    if isinstance(error, exceptions.ClientError):
        return (
            error.response["ResponseMetadata"]["HTTPStatusCode"] in TRANSIENT_STATUSES
            or error.response.get("Error", {}).get("Code") == "RequestTimeout"
        )
    breaks = exceptions.ConnectionError, exceptions.HTTPClientError, exceptions.IncompleteReadError
    return isinstance(error, (*breaks, HTTPError)) and not _is_untrusted(error)


def _is_untrusted(error: Exception) -> bool:
    return "CERTIFICATE_VERIFY_FAILED" in str(error)


def _with_md5(data: bytes) -> dict[str, object]:
    """Return the parameters for a body. Buckets with Object Lock require the digest."""
    digest = hashlib.md5(data, usedforsecurity=False).digest()
    return {"Body": data, "ContentMD5": base64.b64encode(digest).decode()}


@cache
def _loader() -> Any:
    """Return the reader of botocore's API descriptions. It parses each of them only once."""
    from botocore.loaders import Loader

    return Loader([Loader.BUILTIN_DATA_PATH], include_default_search_paths=False)


def _beside(work: Callable[[], T]) -> Future[T]:
    """Start work in a thread that doesn't keep the process from exiting."""
    future: Future[T] = Future()

    def run() -> None:
        try:
            future.set_result(work())
        except Exception as error:
            future.set_exception(error)

    threading.Thread(target=run, name="jobd-s3", daemon=True).start()
    return future


def _joined(pieces: Iterable[bytes], least_bytes: int) -> Iterator[bytes]:
    """Join pieces into parts of at least this size, except for the last part."""
    part = bytearray()
    for piece in pieces:
        part += piece
        if len(part) >= least_bytes:
            yield bytes(part)
            part.clear()
    if part:
        yield bytes(part)
