"""The options with which `apply`, `diff`, `plan` and `validate` choose and read their specs."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import click

from actors.model.ids import NAME_RE
from jobd.cli.apply.spec_tree import SpecTree, read_tree

recursive_option: Final = click.option(
    "-R",
    "--recursive",
    is_flag=True,
    help="Include subfolders, except for hidden and ignored folders, `node_modules`, and folders "
    "that a spec sends to its job.",
)


def _set_name(_: click.Context, __: click.Parameter, value: str | None) -> str:
    if value and not NAME_RE.fullmatch(value):
        raise click.BadParameter("use a name of up to 63 characters from a-z, 0-9, `.`, `_`, `-`")
    return value or ""


set_option: Final = click.option(
    "--set",
    "set_name",
    metavar="NAME",
    callback=_set_name,
    help="A name that identifies this set of files even if their paths change.  [default: their "
    "folder]",
)

pool_option: Final = click.option(
    "--pool",
    metavar="NAME",
    help="Run the jobs and steps in this pool.",
)


def read_specs(files: Sequence[str], pool: str | None, *, recursive: bool) -> SpecTree:
    """Read the specs, and place their jobs in the pool of `--pool`. Raises Failure."""
    tree = read_tree(files, recursive=recursive)
    if not pool:
        return tree
    from jobd.cli.specs.overrides import in_pool

    return tree._replace(documents=[in_pool(document, pool) for document in tree.documents])
