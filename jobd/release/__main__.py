"""`scripts/install`: build a release unless one is given, and run its installer."""

from __future__ import annotations

import argparse
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

from jobd.release.build import CHECKOUT, build_release
from jobd.release.installer.command import check_options, make_parser, reporting_failures
from jobd.release.installer.manifest import archive_manifest


def main(arguments: Sequence[str]) -> int:
    """Install JobD, and return the exit code."""
    parser = make_parser("scripts/install")
    own = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    for each in (parser, own):
        each.add_argument(
            "--release",
            metavar="FILE",
            type=Path,
            help="install this jobd-VERSION.zip instead of building the checkout",
        )
    options = parser.parse_args(arguments)
    check_options(parser, options)
    return reporting_failures(lambda: _install(options, own.parse_known_args(arguments)[1]))


def _install(options: argparse.Namespace, arguments: Sequence[str]) -> int:
    with TemporaryDirectory(prefix="jobd-release-") as folder:
        with_ui = sys.platform == "linux" and options.login is None
        archive = options.release or build_release(CHECKOUT, Path(folder), with_ui=with_ui)
        with archive.open("rb") as file:
            archive_manifest(file)
        return subprocess.call([sys.executable, "-I", str(archive.absolute()), *arguments])  # noqa: S603


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
