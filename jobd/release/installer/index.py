"""Where packages come from, according to the settings of uv and pip. Those of uv come first."""

from __future__ import annotations

import configparser
import re
import ssl
import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from .failure import InstallError

# uv's other variables could change what is installed, or turn off the check of hashes.
_UV_VARIABLES: Final = re.compile(
    r"UV_(CACHE_DIR|CONFIG_FILE|NO_CONFIG|OFFLINE|NATIVE_TLS|SYSTEM_CERTS|KEYRING_PROVIDER"
    r"|HTTP_\w+|CONCURRENT_\w+|INDEX_\w+_(USERNAME|PASSWORD)|ASTRAL_MIRROR_URL"
    r"|PYTHON_(DOWNLOADS|DOWNLOADS_JSON_URL|INSTALL_MIRROR))"
)
_TABLE: Final = re.compile(r"^\s*(\[.*?\])\s*(?:#.*)?$", re.MULTILINE)
_TRUE: Final = ("1", "true", "yes", "on")


class Sources(NamedTuple):
    """The indexes in order, with the default last, and the ways to reach them.

    An empty default stands for uv's own. `links` are pages or folders of wheels. `trusted` hosts
    need no valid certificate.
    """

    indexes: tuple[str, ...]
    links: tuple[str, ...] = ()
    trusted: tuple[str, ...] = ()
    certificates: str = ""
    proxy: str = ""

    def one_by_one(self) -> list[Sources]:
        """Return each index and each page alone, beginning with the default index."""
        return [
            *(self._replace(indexes=(index,), links=()) for index in reversed(self.indexes)),
            *(self._replace(indexes=(), links=(link,)) for link in self.links),
        ]

    def uv_environment(self, environment: Mapping[str, str]) -> dict[str, str]:
        """Return the variables with which uv uses these sources."""
        given = {
            "UV_DEFAULT_INDEX": "".join(self.indexes[-1:]),
            "UV_INDEX": " ".join(self.indexes[:-1]),
            "UV_INDEX_STRATEGY": "unsafe-first-match",  # safe, because every file has a hash
            "UV_FIND_LINKS": ",".join(self.links),
            "UV_INSECURE_HOST": " ".join(self.trusted),
            "SSL_CERT_FILE": self.certificates or system_certificates(),
            "HTTP_PROXY": self.proxy,
            "HTTPS_PROXY": self.proxy,
        }
        kept = {
            name: value
            for name, value in environment.items()
            if _UV_VARIABLES.fullmatch(name)
            or not name.startswith(("UV_", "PYTHON", "VIRTUAL_ENV", "CONDA_"))
        }
        return {**kept, **{name: value for name, value in given.items() if value}}


def system_certificates() -> str:
    """Return the file of trusted authorities. A downloaded Python doesn't know Debian's."""
    debian = Path("/etc/ssl/certs/ca-certificates.crt")
    return ssl.get_default_verify_paths().cafile or (str(debian) if debian.exists() else "")


def find_sources(environment: Mapping[str, str], default_index: str) -> Sources:
    """Return this machine's sources. Raises InstallError."""
    uv, pip = _uv_settings(environment), _pip_settings(environment)

    def every(key: str) -> list[str]:
        return [*uv.get(key, ()), *pip.get(key, "").split()]

    default = environment.get("UV_DEFAULT_INDEX") or environment.get("UV_INDEX_URL")
    default = default or environment.get("PIP_INDEX_URL") or [*every("index-url"), default_index][0]
    indexes = [*every("extra-index-url"), default]
    if any(value.lower() in _TRUE for value in every("no-index")):
        indexes = []
    certificates = (
        environment.get("SSL_CERT_FILE")
        or pip.get("cert")
        or environment.get("REQUESTS_CA_BUNDLE")
        or environment.get("CURL_CA_BUNDLE", "")
    )
    return Sources(
        tuple(indexes),
        # pip ignores a missing folder, and uv fails.
        tuple(link for link in every("find-links") if "://" in link or Path(link).is_dir()),
        tuple(every("trusted-host")),
        certificates,
        [*uv.get("https-proxy", ()), pip.get("proxy", "")][0],
    )


def _uv_settings(environment: Mapping[str, str]) -> dict[str, list[str]]:
    """Return uv's settings under pip's names, with the most important value first."""
    settings = {
        "extra-index-url": " ".join(
            environment.get(name, "") for name in ("UV_INDEX", "UV_EXTRA_INDEX_URL")
        ).split(),
        "find-links": [link for link in environment.get("UV_FIND_LINKS", "").split(",") if link],
        "trusted-host": environment.get("UV_INSECURE_HOST", "").split(),
    }
    for path in _uv_files(environment):
        with suppress(OSError):
            for key, values in _uv_entries(path.read_text("utf-8", "replace")):
                name = "trusted-host" if key == "allow-insecure-host" else key
                settings.setdefault(name, []).extend(values)
    return settings


def _uv_entries(text: str) -> Iterator[tuple[str, list[str]]]:
    """Yield the plain entries of a uv.toml. Python 3.8 has no parser for TOML."""
    parts = ["", *_TABLE.split(re.sub(r"(?m)^\s*#.*$", "", text))]
    for table, body in zip(parts[::2], parts[1::2]):
        entries = {
            key: re.findall(r"""["']([^"']*)["']""", value) or [value]
            for key, value in re.findall(
                r"""(?m)^\s*([\w-]+)\s*=\s*(\[[^\]]+\]|"[^"]*"|'[^']*'|\w+)""", body
            )
        }
        if table in ("", "[pip]"):
            yield from entries.items()
        elif table == "[[index]]" and entries.get("explicit") != ["true"]:
            key = "index-url" if entries.get("default") == ["true"] else "extra-index-url"
            name = "".join(f"{name}=" for name in entries.get("name", ()))
            yield key, [name + url for url in entries.get("url", ())]


def _uv_files(environment: Mapping[str, str]) -> list[Path]:
    if environment.get("UV_CONFIG_FILE"):
        return [Path(environment["UV_CONFIG_FILE"])]
    if environment.get("UV_NO_CONFIG", "").lower() in _TRUE:
        return []
    return [folder / "uv" / "uv.toml" for folder in reversed(_config_folders(environment))]


def _pip_settings(environment: Mapping[str, str]) -> dict[str, str]:
    name = "pip.ini" if sys.platform == "win32" else "pip.conf"
    *shared, own = _config_folders(environment)
    files = [*(folder / "pip" / name for folder in shared), *(folder / name for folder in shared)]
    files += [Path.home() / ".pip" / name, own / "pip" / name]
    if sys.platform == "darwin":
        files.append(Path.home() / "Library" / "Application Support" / "pip" / name)
    chosen = environment.get("PIP_CONFIG_FILE", "")
    parser = configparser.RawConfigParser(strict=False)
    try:
        parser.read([] if chosen in ("/dev/null", "nul") else [*files, chosen], "utf-8")
    except (configparser.Error, UnicodeError) as error:
        # The parser's message would quote the line, which may have a password.
        where = getattr(error, "source", "a configuration file of pip")
        raise InstallError(f"{where} is invalid", "Correct that file.") from None
    entries = [
        entry
        for section in ("global", "install")
        if parser.has_section(section)
        for entry in parser.items(section)
    ]
    entries += [(key[4:], value) for key, value in environment.items() if key.startswith("PIP_")]
    return {key.lower().replace("_", "-"): value for key, value in entries if value}


def _config_folders(environment: Mapping[str, str]) -> list[Path]:
    """Return the system's folders for settings, and then the user's."""
    if sys.platform == "win32":
        return [Path(environment.get(name) or Path.home()) for name in ("PROGRAMDATA", "APPDATA")]
    shared = (environment.get("XDG_CONFIG_DIRS") or "/etc/xdg").split(":")
    own = environment.get("XDG_CONFIG_HOME") or Path.home() / ".config"
    return [Path(folder) for folder in ("/etc", *shared, own)]
