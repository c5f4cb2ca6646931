"""Parse classes: remove type-only members, and turn parameter properties into assignments."""

from __future__ import annotations

from typing import Final

from actors.core.typescript.expressions import NO_DECORATORS, TYPE_MODIFIERS, Expressions
from actors.core.typescript.scanner import Kind, Unexpected

_MODIFIERS: Final = (*TYPE_MODIFIERS, "static", "async", "get", "set", "accessor")
_ON_ONE_LINE: Final = ("async", "abstract", "declare")  # with what they modify
_AFTER_KEY: Final = frozenset({"(", "<", ":", "=", ";", "}", "?", "!", ""})


class Classes(Expressions):
    """Goes past classes."""

    def __init__(self, source: str) -> None:
        self.after_super = ""  # in the present constructor: assignments to its properties
        super().__init__(source)

    def class_(self) -> None:
        """Go past a class."""
        self.expect("class")
        if self.is_name() and not self.is_name("extends", "implements"):
            self.scope.values[self.text] = self.start
            self.next()
        self.blank_type_parameters()
        is_derived = self.take("extends")
        if is_derived:
            self.operand()
            start = self.start
            if self.is_mark("<"):
                self.type_arguments()
                self.blank(start, self.last_end)
        if self.is_name("implements"):
            start = self.start
            self.next()
            self.type()
            while self.take(","):
                self.type()
            self.blank(start, self.last_end)
        self.expect("{")
        body_at = self.last_end
        while not self.take("}"):
            if not self.take(";"):
                self._member(is_derived, body_at)

    def _member(self, is_derived: bool, body_at: int) -> None:
        start, edits = self.start, len(self.edits)
        is_type = self._modifiers()
        if self.is_mark("{"):  # behind `static`
            return self.block(is_body=True)
        self.take("*")
        is_constructor = self.text.strip("'\"") == "constructor"
        if self.is_mark("[") and self.attempt(self._index):
            is_type = True
        else:
            self.key()
        if self.is_mark("?", "!"):
            goes_on = self.peek()[1] in ("(", "<", ":", "=")
            self.write(self.start, self.end, " " if goes_on else ";")
            self.next()
        if self.is_mark("(", "<"):
            with self.within():
                is_type |= not self._method(is_constructor, is_derived, body_at)
        else:
            self._field()
        if is_type:
            self.drop(start, edits)
        return None

    def _modifiers(self) -> bool:
        """Go past modifiers; return whether one says that the member is only a type.

        A semicolon takes the place of a first one that goes: without it, the member before might go
        on with `[` or `*`.
        """
        first, is_type = self.start, False
        if self.is_mark("@"):
            raise self.refuse(first, *NO_DECORATORS)
        while self.is_name(*_MODIFIERS, "abstract", "declare"):
            _, following, after_break = self.peek()
            if following in _AFTER_KEY or (after_break and self.text in _ON_ONE_LINE):
                break
            is_type |= self.text in ("abstract", "declare")
            if self.text in TYPE_MODIFIERS:
                self.write(self.start, self.start + 1, ";" if self.start == first else " ")
                self.blank(self.start + 1, self.end)
            self.next()
        return is_type

    def _index(self) -> None:
        """Go past `[key: string]`."""
        self.expect("[")
        if self.kind != Kind.NAME:
            raise Unexpected(self.start)
        self.next()
        self.expect(":")
        self.type()
        self.expect("]")

    def _field(self) -> None:
        """Go past the type and the value of a field.

        Without a value, a semicolon takes the type's place: `get` alone would be a modifier.
        """
        if self.is_mark(":"):
            start = self.start
            self.next()
            self.type()
            if not self.is_mark("="):
                self.write(start, start + 1, ";")
                start += 1
            self.blank(start, self.last_end)
        if self.take("="):
            self.assignment()

    def _method(self, is_constructor: bool, is_derived: bool, body_at: int) -> bool:
        """Go past a method; return whether it has a body.

        The properties that a constructor's parameters declare become the first fields of the
        class, whose body begins at `body_at`.
        """
        start, outside, self.properties = self.start, self.properties, []
        self.signature()
        declared, self.properties = self.properties, outside
        if not self.is_mark("{"):
            return False
        if not is_constructor:
            self.block(is_body=True)
            return True
        self.write(body_at, body_at, "".join(f" {name};" for name in declared))
        assignments = [f"this.{name} = {name}" for name in declared]
        if assignments and not is_derived:
            self.write(self.end, self.end, f" {'; '.join(assignments)};")
        before, self.after_super = self.after_super, ""
        if assignments and is_derived:
            self.after_super = ", ".join(["", *assignments])
        edits = len(self.edits)
        self.block(is_body=True)
        if self.after_super and not any(
            edit.text == self.after_super for edit in self.edits[edits:]
        ):
            raise self.refuse(
                start,
                "parameter properties are not supported when `super()` is nested in a statement",
                "Declare the properties in the class, and assign them in the constructor.",
            )
        self.after_super = before
        return True
