"""Download uv from a package index, and check it against the hashes of a lock file."""

from __future__ import annotations

import base64
import hashlib
import html
import netrc
import platform
import re
import ssl
import sys
import urllib.request
from collections.abc import Iterable, Iterator
from contextlib import suppress
from http.client import HTTPException
from pathlib import Path
from typing import Final
from urllib.parse import unquote, urldefrag, urljoin, urlsplit

from .failure import InstallError
from .index import Sources, system_certificates

_DOWNLOAD_BYTES: Final = 128 * 1024 * 1024
_TIMEOUT_S: Final = 60
_MACOS_CERTIFICATES: Final = Path("/etc/ssl/cert.pem")
NETWORK_REMEDY: Final = (
    "Check this machine's access to the package index, and repeat the command. You can set a "
    "mirror, a proxy or a certificate in the configuration of pip or uv."
)
HASH_REMEDY: Final = (
    "An index has rebuilt the package, or the download was damaged or altered. Repeat the command "
    "with PyPI or a mirror of it among the indexes of pip or uv."
)


def locked_entry(lock: str, package: str, version: str = "") -> str:
    """Return a package's version and hashes from a lock file, as a requirement for any platform."""
    pin = re.escape(f"{package}=={version}") + ("" if version else r"[^\s;]+")
    found = re.search(rf"(?m)^({pin})[ ;].*\n((?: +--hash=.*\n?)+)", lock)
    if found is None:
        raise InstallError(f"the lock file lacks {package}", "Run `scripts/lock`.")
    return f"{found[1]} \\\n{found[2]}"


def download_uv(lock: str, sources: Sources, folder: Path) -> Path:
    """Save the locked wheel of uv for this machine in a folder. Raises InstallError."""
    entry = locked_entry(lock, "uv")
    version, hashes = entry.split()[0][len("uv==") :], re.findall(r"sha256:(\w+)", entry)
    machine = platform.machine()
    tags = platform_tags(sys.platform, machine, platform.libc_ver(), is_64_bit=sys.maxsize > 2**32)
    problems, remedy = [], NETWORK_REMEDY
    indexes = [re.sub(r"^[\w.-]+=", "", index).rstrip("/") for index in sources.indexes]
    for page in (*sources.links, *(f"{index}/uv/" for index in indexes)):
        try:
            url = choose_wheel(_links(page, sources), version, tags)
            if url is None:
                problems.append(f"{without_login(page)} has none for {sys.platform} on {machine}")
                continue
            _, content = _get(url, page, sources)
        except (OSError, HTTPException, ValueError) as error:
            problems.append(f"{without_login(page)}: {getattr(error, 'reason', error)}")
            continue
        if hashlib.sha256(content).hexdigest() not in hashes:
            problems.append(f"{without_login(url)} doesn't have the hash that this release expects")
            remedy = HASH_REMEDY
            continue
        wheel = folder / _file_name(url)
        wheel.write_bytes(content)
        return wheel
    cause = "\n  ".join([f"can't download uv {version}", *problems])
    if "CERTIFICATE_VERIFY_FAILED" in cause:
        raise InstallError(cause, f"Install the package ca-certificates. {NETWORK_REMEDY}")
    raise InstallError(cause, remedy)


def platform_tags(
    system: str, machine: str, libc: tuple[str, str], *, is_64_bit: bool
) -> list[str]:
    """Return patterns for the platform tags that run on a machine, with the best one first."""
    machine = machine.lower()
    if system == "win32":
        return [f"win_{machine}" if machine in ("amd64", "arm64") else "win32"]
    if system == "darwin":
        return [rf"macosx_\d+_\d+_{machine}"]
    if not is_64_bit:  # a 32-bit system may have a 64-bit kernel
        machine = {"x86_64": "i686", "aarch64": "armv7l", "armv8l": "armv7l"}.get(machine, machine)
    minor = int(libc[1].split(".")[1]) if libc[0] == "glibc" else 0
    glibc = [f"manylinux_2_{older}_{machine}" for older in range(minor, 16, -1)]
    return [*glibc, rf"musllinux_\d+_\d+_{machine}", f"linux_{machine}"]


def choose_wheel(urls: Iterable[str], version: str, tags: Iterable[str]) -> str | None:
    """Return the URL of uv's wheel for a version and the first possible tag."""
    name = re.compile(rf"uv-{re.escape(version)}-py3-none-([\w.]+)\.whl")
    wheels = [(found[1], url) for url in urls if (found := name.fullmatch(_file_name(url)))]
    for tag in tags:
        for platforms, url in wheels:
            if any(re.fullmatch(tag, each) for each in platforms.split(".")):
                return url
    return None


def _links(page: str, sources: Sources) -> Iterator[str]:
    """Yield the files of a folder, or the links of a page (PEP 503)."""
    if "://" not in page or page.startswith("file:"):
        folder = Path(urllib.request.url2pathname(urlsplit(page).path) if "://" in page else page)
        yield from (path.absolute().as_uri() for path in folder.glob("uv-*.whl"))
        if not (folder / "index.html").is_file():
            return
        page = (folder / "index.html").absolute().as_uri()
    base, content = _get(page, page, sources)
    for link in re.findall(r"""href=["']([^"']+)""", content.decode(errors="replace")):
        url = urldefrag(urljoin(base, html.unescape(link))).url
        if url.startswith(("http:", "https:")) or page.startswith("file:"):
            yield url


def _get(url: str, page: str, sources: Sources) -> tuple[str, bytes]:
    """Return a download's final URL and content. Only the page's host gets its credentials."""
    parts, origin = urlsplit(url), urlsplit(page)
    request = urllib.request.Request(without_login(url))  # noqa: S310 - the content is checked by hash
    login = None
    with suppress(OSError, netrc.NetrcParseError):
        if entry := netrc.netrc().authenticators(parts.hostname or ""):
            login = f"{entry[0]}:{entry[2]}"
    host = parts.netloc.rpartition("@")[2]
    if origin.username and (origin.scheme, origin.netloc.rpartition("@")[2]) == (
        parts.scheme,
        host,
    ):
        login = unquote(f"{origin.username}:{origin.password or ''}")
    if login:
        encoded = base64.b64encode(login.encode()).decode()
        request.add_unredirected_header("Authorization", f"Basic {encoded}")
    context = ssl.create_default_context(cafile=sources.certificates or None)
    if not sources.certificates and (bundle := system_certificates()):
        context.load_verify_locations(bundle)
    if sys.platform == "darwin" and _MACOS_CERTIFICATES.exists():  # python.org's builds have none
        context.load_verify_locations(_MACOS_CERTIFICATES)
    if {host, parts.hostname} & {each.rpartition("://")[2] for each in sources.trusted}:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    proxies = dict.fromkeys(("http", "https"), sources.proxy) if sources.proxy else None
    opener = urllib.request.build_opener(
        urllib.request.HTTPSHandler(context=context), urllib.request.ProxyHandler(proxies)
    )
    with opener.open(request, timeout=_TIMEOUT_S) as response:
        return response.url, response.read(_DOWNLOAD_BYTES)


def _file_name(url: str) -> str:
    return unquote(urlsplit(url).path.rpartition("/")[2])


def without_login(url: str) -> str:
    """Return a URL that may be shown."""
    return re.sub(r"(?<=://)[^/]*@", "", url)
