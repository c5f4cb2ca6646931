"""The line that installs a node's own release on a new machine, and then uses an invite.

Rules of this file:
- The program has no double quote, backslash, backtick, `!`, `$` or `%`. Between double quotes, it
  therefore means the same in bash, zsh, fish, cmd and PowerShell. It runs on Python 3.8.
- The new machine can't verify the node's certificate yet, so it trusts only the digest. It reads no
  more than the archive's size, and the download carries no part of the invite.
- An installation that stops halfway may have used up the invite, after which the node refuses the
  download. The line then runs an installed copy of the archive that has the digest.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from jobd.release.installed import Release

JOIN_NOTES: Final = (
    "--remote-upgrades lets the cluster's admins upgrade, configure and restart that node",
    "without logging in to its machine. Leave the option out to forbid that.",
)
LOGIN_NOTES: Final = (
    "On Windows, replace python3 with py. The line installs code that this cluster supplies.",
    "If JobD is already installed there, `jobctl login INVITE` is enough.",
)
_COPIES: Final = "'/usr/local/jobd/release.zip','~/.local/share/jobd/release.zip'"
_TIMEOUT_S: Final = 60


def join_line(release: Release, address: str, invite: str) -> str:
    """Return the line for a new node. The node at HOST:PORT `address` serves the release."""
    return f'sudo python3 -I -c "{_program(release, address)}" --join {invite} --remote-upgrades'


def login_line(release: Release, address: str, invite: str) -> str:
    """Return the line for a person's machine."""
    return f'python3 -I -c "{_program(release, address)}" --login {invite}'


def _program(release: Release, address: str) -> str:
    statements = (
        "import hashlib,http.client as h,os.path as o,pathlib as P,ssl,subprocess,sys,tempfile",
        "sys.tracebacklimit=0",
        f"a,d='{address}','{release.digest}'",
        "sys.excepthook=lambda t,e,_:sys.exit("
        "f'The download from {a} failed: {e}. Check that node and its firewall.')",
        f"c=h.HTTPSConnection(a,timeout={_TIMEOUT_S},context=ssl._create_unverified_context())",
        "c.request('GET','/install/'+d)",
        "r=c.getresponse()",
        f"k=filter(o.isfile,map(o.expanduser,[{_COPIES}]))",
        f"b=[P.Path(f).read_bytes() for f in k] if r.status==404 else [r.read({release.size})]",
        "sys.excepthook=sys.__excepthook__",
        "b=[x for x in b if hashlib.sha256(x).hexdigest()==d] or sys.exit({"
        "200:'The download has the wrong SHA-256, so nothing was run.',"
        "404:'This line is used up or outdated. Ask for a new invite.'"
        "}.get(r.status,f'HTTP error {r.status}. Try again later.'))",
        "t=tempfile.TemporaryDirectory()",  # it is private, and removes itself at exit
        "p=P.Path(t.name,'jobd.zip')",
        "p.write_bytes(b[0])",
        "sys.exit(subprocess.call([sys.executable,'-I',p,*sys.argv[1:]]))",
    )
    return ";".join(statements)
