"""Fetch one commit with the machine's own `git`, and thus with the keys of the node's user.

Git connects only to addresses that the URL policy has allowed, and follows no redirects. Nothing is
checked out, so no hook or filter runs. Everything here blocks.
"""

from __future__ import annotations

import asyncio
import os
import re
import shlex
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO, Final

from actors import limits
from actors.backends.disks.disk import refusing
from actors.backends.fetch.session import Allowed, allowed_addresses
from actors.core.files.listing import check_size
from actors.core.files.work_port import Check
from actors.core.security.git_url import parse_git_url
from actors.core.security.url_policy import Url
from actors.errors import InvalidInput, JobdError
from actors.folders.archives import pack_tar
from actors.folders.packing import Packed, Store

_LOOK_S: Final = 0.25
_ERROR_BYTES: Final = 2048
_REF_PLACES: Final = ("", "refs/", "refs/tags/", "refs/heads/")  # in the order that Git tries
_REMEDIES: Final = {
    "error: 30": "use the repository's current URL, including .git",
    "Host key verification failed": "add the host's key to ~/.ssh/known_hosts of the node's user",
    "Permission denied (": "give the node's user an SSH key that may read the repository",
}
_LOGIN: Final = re.compile(r"(https?://)[^/\s]*@")


@refusing("the copy of the repository")
def fetch_commit(
    allowed: Allowed, url: str, ref: str, folder: Path, store: Store, check: Check
) -> tuple[str, Packed]:
    """Return a ref's commit and files, using an empty `folder`. Raises InvalidInput, TooLarge."""
    git = _Git(folder, check)
    git.restrict(url, allowed)
    commit = git.fetch(url, ref)
    return commit, git.pack(commit, store)


def resolve_ref(allowed: Allowed, url: str, ref: str, deadline_s: float) -> str:
    """Return a ref's commit, or "" if this node can't find it by a monotonic deadline."""

    def check() -> None:
        if time.monotonic() >= deadline_s:
            raise TimeoutError

    try:
        check()
        with tempfile.TemporaryDirectory() as folder:
            git = _Git(Path(folder), check)
            git.restrict(url, allowed)
            listed = git.run("ls-remote", "--", url, ref, f"{ref}^{{}}")
    except (JobdError, OSError):
        return ""
    commits = {name: commit for commit, name in re.findall(r"(\w+)\t(.+)", listed)}
    names = (f"{start}{ref}{end}" for start in _REF_PLACES for end in ("^{}", ""))
    return next((commits[name] for name in names if name in commits), "")


class _Git:
    """Runs commands in a temporary bare repository."""

    def __init__(self, folder: Path, check: Check) -> None:
        self._folder = folder
        self._check = check
        self._command = ["git", "-c", "core.hooksPath=/dev/null", "-c", "core.autocrlf=false"]
        self._environment = os.environ | {"GIT_DIR": str(folder), "GIT_TERMINAL_PROMPT": "0"}
        self._environment["LC_ALL"] = "C"  # some errors are recognized by their text
        self.run("init", "--quiet", "--bare", "--template=")

    def restrict(self, text: str, allowed: Allowed) -> None:
        """Check the host that a URL has after the machine's `insteadOf`, and bind Git to it."""
        parse_git_url(text)
        text = _LOGIN.sub(r"\1", self.run("ls-remote", "--get-url", "--", text))
        if text.startswith(("/", "file://")):  # the machine's owner has configured a local mirror
            return
        url = parse_git_url(text)
        self._environment["GIT_ALLOW_PROTOCOL"] = url.scheme
        if url.scheme == "ssh":
            self._restrict_ssh(url, allowed)
            return
        addresses = [f"[{a}]" if ":" in a else a for a in _addresses(url.host, allowed)]
        self._command += ["-c", "http.followRedirects=false", "-c", "http.proxy="]
        if not url.is_address:
            place = f"{url.port}:{','.join(addresses)}"
            for host in (url.host, f"{url.host}."):
                self._command += ["-c", f"http.curloptResolve={host}:{place}"]

    def _restrict_ssh(self, url: Url, allowed: Allowed) -> None:
        ssh = os.environ.get("GIT_SSH_COMMAND") or self.run(
            "config", "--default=ssh", "core.sshCommand"
        )
        target = shlex.join([url.host] if url.port == 22 else ["-p", str(url.port), url.host])
        lines = self._output(["sh", "-c", f"{ssh} -G {target}"]).splitlines()
        settings = dict(line.partition(" ")[::2] for line in lines)  # the host may be an alias
        host, port = settings.get("hostname", url.host), settings.get("port", "22")
        known_as = settings.get("hostkeyalias", host if port == "22" else f"[{host}]:{port}")
        address = _addresses(host, allowed)[0]
        options = ("-oBatchMode=yes", f"-oHostName={address}", f"-oHostKeyAlias={known_as}")
        self._environment["GIT_SSH_COMMAND"] = f"{ssh} {shlex.join(options)}"

    def fetch(self, url: str, ref: str) -> str:
        """Fetch a ref and return its commit.

        A plain sshd speaks Git's first protocol, which serves older commits only with the history.
        """
        fetch = ("fetch", "--quiet", "--keep", "--no-tags", "--no-auto-gc")
        try:
            self.run(*fetch, "--depth=1", "--", url, ref)
        except InvalidInput as error:
            if "unadvertised object" not in error.message:
                raise
        else:
            return self.run("rev-parse", "FETCH_HEAD^{commit}")
        self.run(*fetch, "--", url, "refs/heads/*:refs/heads/*", "refs/tags/*:refs/tags/*")
        if commit := self.run("rev-list", "-1", "--ignore-missing", ref, "--"):
            return commit
        raise InvalidInput(f"no branch or tag contains the commit {ref}")

    def pack(self, commit: str, store: Store) -> Packed:
        """Store all files of a commit, including those that it leaves out of its archives."""
        (self._folder / "info").mkdir(exist_ok=True)
        (self._folder / "info/attributes").write_text("* -export-ignore -export-subst -filter\n")
        with self._started(
            [*self._command, "archive", "--format=tar", commit], subprocess.PIPE
        ) as process:
            assert process.stdout is not None, "it is a pipe"
            packed = pack_tar(process.stdout, store=store, progress=lambda _: self._check())
            process.stdout.read()
            self._wait(process)
        is_lfs = ("grep", "-l", "^[^#]*filter=lfs", commit, "--", "*.gitattributes")
        has_submodules = re.search("^160000 ", self.run("ls-tree", "-rd", commit), re.MULTILINE)
        if has_submodules or self._output([*self._command, *is_lfs], good=(0, 1)):
            part = "submodules" if has_submodules else "files in Git LFS"
            raise InvalidInput(f"JobD doesn't fetch its {part}", remedy="clone it in your script")
        return packed

    def run(self, *arguments: str) -> str:
        """Return the output of a Git command."""
        return self._output([*self._command, *arguments])

    def _output(self, argv: list[str], good: tuple[int, ...] = (0,)) -> str:
        with (self._folder / "stdout").open("wb") as file, self._started(argv, file) as process:
            self._wait(process, good)
        return (self._folder / "stdout").read_text("utf-8", "replace").strip()

    @contextmanager
    def _started(
        self, argv: list[str], stdout: IO[bytes] | int
    ) -> Iterator[subprocess.Popen[bytes]]:
        with (self._folder / "stderr").open("wb") as stderr:
            try:
                process = subprocess.Popen(  # noqa: S603 - the URL and the ref have been checked
                    argv,
                    stdin=subprocess.DEVNULL,
                    stdout=stdout,
                    stderr=stderr,
                    env=self._environment,
                    start_new_session=True,
                )
            except FileNotFoundError:
                raise InvalidInput(f"the node has no {argv[0]}") from None
        with process:
            try:
                yield process
            finally:
                if process.poll() is None:
                    os.killpg(process.pid, signal.SIGKILL)

    def _wait(self, process: subprocess.Popen[bytes], good: tuple[int, ...] = (0,)) -> None:
        """Wait for as long as the repository grows, up to the size of a file set."""
        size_bytes, progress_s = 0, time.monotonic()
        while process.returncode is None:
            self._check()
            with suppress(FileNotFoundError):  # Git renames its files
                before = size_bytes
                size_bytes = sum(each.stat().st_size for each in self._folder.rglob("*"))
                progress_s = progress_s if size_bytes == before else time.monotonic()
            check_size(1, size_bytes)
            if time.monotonic() - progress_s >= limits.FILE_SILENT_S:
                raise InvalidInput(f"Git made no progress for {limits.FILE_SILENT_S} s")
            with suppress(subprocess.TimeoutExpired):
                process.wait(_LOOK_S)
        if process.returncode not in good:
            with (self._folder / "stderr").open("rb") as file:
                said = _LOGIN.sub(
                    r"\1", " ".join(file.read(_ERROR_BYTES).decode(errors="replace").split())
                )
            remedy = next((text for sign, text in _REMEDIES.items() if sign in said), "")
            raise InvalidInput(
                said.rstrip(".") or f"Git exited with {process.returncode}", remedy=remedy
            )


def _addresses(host: str, allowed: Allowed) -> list[str]:
    try:
        return asyncio.run(allowed_addresses(host, 0, allowed))
    except OSError as error:
        raise InvalidInput(f"{host} can't be resolved: {error.strerror or 'timeout'}") from None
