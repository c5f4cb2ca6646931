"""Go through the documents of a command in their order, and report those that fail.

Most specs of a folder are unchanged, and each would wait for a round trip to learn that. So the
work on a document has two parts. The first changes no definition, and may begin ahead of its turn.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import TypeVar

from actors.errors import InvalidSpec, JobdError
from jobd.cli.base.failure import INVALID_SPEC, Failure, of_error, remedy_lines
from jobd.cli.base.output import note, note_problems
from jobd.cli.base.status_line import StatusLine
from jobd.cli.specs.documents import Document, id_of, is_valid, kind_of
from jobd.files.transfer import MANY_AT_ONCE

T = TypeVar("T")
Begin = Callable[[Document], Callable[[], T]]  # does the first part, and returns the second


def in_turn(
    documents: Sequence[Document], begin: Begin[T], may_begin_early: Callable[[Document], bool]
) -> Iterator[T]:
    """Yield the result for each valid document. Raises Failure at the end if any has failed."""
    line = StatusLine()
    codes: dict[int, int] = {}  # the exit codes of the failed documents, by their numbers
    for number, document, finish in _begun(_usable(documents, codes), begin, may_begin_early):
        if len(documents) > 1:
            line.show(f"{number} of {len(documents)}: {document.place}")
        try:
            done = finish()
        except JobdError as error:
            if not error.status:
                raise
            line.clear()
            _report(document, error)
            codes[number] = of_error(error)
        else:
            line.clear()
            yield done
    if codes:
        count = f"{len(codes)} of {len(documents)} specs failed" if len(documents) > 1 else ""
        raise Failure(count, exit_code=codes[min(codes)])


def _usable(documents: Sequence[Document], codes: dict[int, int]) -> Iterator[tuple[int, Document]]:
    """Yield the valid documents with their numbers, and report the others."""
    places: dict[str, str] = {}  # of the definitions
    for number, document in enumerate(documents, 1):
        if not is_valid(document, warns=kind_of(document) != "pipeline"):  # the node warns of those
            codes[number] = INVALID_SPEC
            continue
        id_ = id_of(document)
        if not id_.startswith("job/") and places.setdefault(id_, document.place) != document.place:
            note(f"{document.place}: {id_} is also defined in {places[id_]}: rename one of them")
            codes[number] = INVALID_SPEC
            continue
        yield number, document


def _begun(
    numbered: Iterable[tuple[int, Document]],
    begin: Begin[T],
    may_begin_early: Callable[[Document], bool],
) -> Iterator[tuple[int, Document, Callable[[], T]]]:
    """Yield each document with the rest of its work, while the next few have begun."""
    ahead: deque[tuple[int, Document, Callable[[], T]]] = deque()
    for number, document in numbered:
        is_early = may_begin_early(document)
        while ahead and (not is_early or len(ahead) == MANY_AT_ONCE):
            yield ahead.popleft()
        ahead.append((number, document, _begin_or_fail_later(begin, document)))
        if not is_early:
            yield ahead.popleft()
    yield from ahead


def _begin_or_fail_later(begin: Begin[T], document: Document) -> Callable[[], T]:
    """An error waits for its turn, because the earlier documents must still be applied."""
    try:
        return begin(document)
    except JobdError as error:
        failure = error

    def fail() -> T:
        raise failure

    return fail


def _report(document: Document, error: JobdError) -> None:
    if isinstance(error, InvalidSpec):
        note_problems(document.file, (problem._asdict() for problem in error.problems))
    else:
        note(f"{document.place}: {error.message}", *remedy_lines(error))
