"""`jobctl validate`: check spec files without a node."""

from __future__ import annotations

import click

from actors.errors import InvalidInput
from jobd.cli.apply.absent_programs import note_absent_modules, note_absent_scripts
from jobd.cli.apply.options import recursive_option
from jobd.cli.apply.spec_tree import read_tree
from jobd.cli.base.failure import INVALID_SPEC, Failure
from jobd.cli.base.remarks import say_outcome
from jobd.cli.local_paths import SpecFilesCommand
from jobd.cli.specs.documents import Document, check, file_option, values_of
from jobd.files.local_paths import has_project, jobs_in


@click.command(cls=SpecFilesCommand)
@file_option
@recursive_option
def validate(files: tuple[str, ...], recursive: bool) -> None:
    """Check spec files without contacting a node.

    Each problem is printed with its location. If there are any, the exit code is 78.
    """
    documents = read_tree(files, recursive=recursive).documents
    check(documents)
    for document in documents:
        note_absent_scripts(document)
        note_absent_modules(document)
        _check_projects(document)
    say_outcome(f"{len(documents)} spec{'s are' if len(documents) > 1 else ' is'} valid")


def _check_projects(document: Document) -> None:
    for job in filter(has_project, jobs_in(values_of(document))):
        from jobd.files.projects.project import check_listed_packages

        try:
            check_listed_packages(job, document.folder)
        except InvalidInput as error:
            message = f"{document.place}: {error.message}"
            raise Failure(message, remedy=error.remedy, exit_code=INVALID_SPEC) from None
