"""Rewrite each enum as a function that fills an object, keeping every member on its line."""

from __future__ import annotations

from actors.core.typescript.classes import Classes
from actors.core.typescript.scanner import Kind
from actors.core.typescript.scope import Scope


class Enums(Classes):
    """Goes past enums."""

    def enum(self, export_at: int | None = None) -> None:
        """Go past an enum. Another of the same name in the same scope adds to the first."""
        start, word_end = self.start, self.end
        self.take("const")
        self.expect("enum")
        name = self.text
        if name in self.scope.enums:
            self.end_statement(start if export_at is None else export_at, self.end)
        else:
            self.write(start, word_end, "var" if self.scope.outer is None else "let")
            self.blank(word_end, self.last_end)
        members = self.scope.enums.setdefault(name, Scope(self.scope))
        members.enum_object = f"__{name}"  # a member, or a function in its value, may hide `name`
        self.scope.values[name] = self.start
        self.next()
        self.write(self.last_end, self.last_end, f"; (({members.enum_object}) =>")
        self.expect("{")
        with self.within(members):
            before = ""
            while not self.is_mark("}"):
                before = self._enum_member(before)
        self.write(self.end, self.end, f")({name} ||= {{}});")
        self.next()

    def _enum_member(self, before: str) -> str:
        """Go past a member; return the expression for its value. `before` is that of the last."""
        start, enum = self.start, self.scope.enum_object
        key = f'"{self.text}"' if self.kind == Kind.NAME else self.text
        self.scope.values[key[1:-1]] = self.start
        self.key()
        member = f"{enum}[{key}]"
        self.write(start, self.last_end, member)
        if self.take("="):
            self.assignment()
        else:
            self.write(self.last_end, self.last_end, f" = {before} + 1" if before else " = 0")
        end = self.last_end
        self.write(end, end, f"; if (typeof {member} != 'string') {enum}[{member}] = {key};")
        if self.is_mark(","):
            self.blank(self.start, self.end)
            self.next()
        return member
