"""A package index and a mirror of Python on loopback, which can alter or hold back a download."""

from __future__ import annotations

import base64
import fcntl
import hashlib
import json
import platform
import shutil
import subprocess
import tarfile
import threading
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from jobd.release.build import CHECKOUT, LOCKS
from jobd.release.installer.interpreter import PYTHON
from jobd.system.user_folders import cache_folder
from tests.support.parts import need

_CACHE = cache_folder({}) / "install"
_LOGIN = "ann:s3cret"


def conda_python(version, *options):
    """Return the cached folder of conda-forge's Python."""
    return conda_package("python", version, *options)


def conda_package(name, version, *options, build=""):
    """Return the cached folder of a package from conda-forge."""
    need("conda", bool(shutil.which("micromamba")), f"micromamba installs {name}")
    folder = _CACHE / "-".join((name, version, *options[1:])).replace("/", "")
    if not (folder / "complete").exists():
        shutil.rmtree(folder, ignore_errors=True)
        package = "=".join(filter(None, (name, version, build)))
        command = ["micromamba", "create", "--quiet", "--yes", "--prefix", folder, *options]
        command += ["--override-channels", "--channel", "conda-forge", package]
        subprocess.run(command, check=True)
        (folder / "complete").touch()
    return folder


def wheels(python):
    """Return a cached folder with the wheels of a laptop and of the extra `s3` for a Python."""
    names = ("requirements.lock", "extras/numpy.lock", "extras/s3.lock")
    locks = [CHECKOUT / LOCKS / name for name in names]
    key = hashlib.sha256(
        b"".join([bytes(python.resolve()), *(lock.read_bytes() for lock in locks)])
    )
    folder = _CACHE / f"wheels-{key.hexdigest()[:12]}"
    if not (folder / "complete").exists():
        command = [python, "-m", "pip", "download", "--quiet"]
        command += ["--no-deps", "--dest", folder, *(f"--requirement={lock}" for lock in locks)]
        subprocess.run(command, check=True)
        (folder / "complete").touch()
    return sorted(folder.glob("*.whl"))


def python_download():
    """Return conda-forge's Python, packed like the Pythons that uv downloads."""
    path = _CACHE / f"download-{PYTHON}.tar.gz"
    _CACHE.mkdir(parents=True, exist_ok=True)
    with path.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not path.exists():
            # With this prefix it looks for certificates in /etc/ssl, as uv's Pythons do.
            folder = conda_python(PYTHON, "--no-pyc", "--relocate-prefix=/etc")
            with tarfile.open(path.with_suffix(".new"), "w:gz", compresslevel=1) as tar:
                for name in ("bin", "include", "lib"):
                    tar.add(folder / name, f"python/{name}")
            path.with_suffix(".new").rename(path)
    return path


def offer_python(root):
    """Let uv on the machine with this root folder download JobD's Python from a file, only."""
    for folder in ("etc/uv", "srv/mirror"):
        (root / folder).mkdir(parents=True)
    download = shutil.copy(python_download(), root / "srv/mirror/python.tar.gz")
    pythons = python_list(download, "file:///srv/mirror/python.tar.gz")
    (root / "srv/mirror/pythons.json").write_text(json.dumps(pythons))
    (root / "etc/uv/uv.toml").write_text('python-downloads-json-url = "/srv/mirror/pythons.json"\n')


def python_list(download, url):
    """Return a list of downloadable Pythons for uv, which has only this download."""
    major, minor = map(int, PYTHON.split("."))
    entry = {
        "name": "cpython",
        "arch": {"family": platform.machine(), "variant": None},
        "os": "linux",
        "libc": "gnu",
        "major": major,
        "minor": minor,
        "patch": 0,
        "prerelease": "",
        "variant": None,
        "url": url,
        "sha256": hashlib.sha256(download.read_bytes()).hexdigest(),
    }
    return {f"cpython-{PYTHON}.0-linux": entry}


class Mirror(ThreadingHTTPServer):
    """Serves files. Those whose names begin with `altered` or `held` are damaged or delayed."""

    def __init__(self, files):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.files = {path.name: path for path in files}
        self.address = f"127.0.0.1:{self.server_port}"
        self.index = f"http://{_LOGIN}@{self.address}/simple"
        self.altered = self.held = None
        self.is_holding, self.may_continue = threading.Event(), threading.Event()
        self.downloads = []

    def list_of_pythons(self, download, path):
        """Write uv's list of downloadable Pythons, and return the variables that select it."""
        self.files["python.tar.gz"] = download
        path.write_text(json.dumps(python_list(download, f"http://{self.address}/python.tar.gz")))
        return {"UV_PYTHON_DOWNLOADS_JSON_URL": str(path), "UV_PYTHON_DOWNLOADS": "manual"}


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        mirror, name = self.server, self.path.strip("/").rpartition("/")[2]
        login = f"Basic {base64.b64encode(_LOGIN.encode()).decode()}"
        if self.path.startswith("/simple/"):
            if self.headers["Authorization"] != login:
                return self._send(401, b"")
            start = f"{name.replace('-', '_')}-"
            files = [file for file in mirror.files if file.lower().startswith(start)]
            page = "".join(f'<a href="/{file}">{file}</a>' for file in files)
            return self._send(200, page.encode())
        content = bytearray(mirror.files[name].read_bytes())
        mirror.downloads.append(name)
        if mirror.held and name.startswith(mirror.held):
            mirror.is_holding.set()
            mirror.may_continue.wait()
        if mirror.altered and name.startswith(mirror.altered):
            content[4 if name.endswith(".gz") else 10] ^= 1  # a time, which no checksum covers
        return self._send(200, content)

    def do_HEAD(self):
        self._send(405, b"")

    def _send(self, status, content):
        with suppress(ConnectionError):
            self.send_response(status)
            self.send_header("Content-Type", "text/html")
            self.send_header("Content-Length", str(len(content)))
            self.end_headers()
            self.wfile.write(content)

    def log_message(self, *_):
        pass


@contextmanager
def serving(files):
    with Mirror(files) as mirror:
        threading.Thread(target=mirror.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield mirror
        finally:
            mirror.may_continue.set()
            mirror.shutdown()
