"""Parse statements, including a module's imports and exports."""

from __future__ import annotations

from typing import Final, NamedTuple

from actors.core.typescript.enums import Enums
from actors.core.typescript.expressions import NO_DECORATORS
from actors.core.typescript.scanner import Kind, Unexpected
from actors.core.typescript.scope import Reference, Scope

_VARIABLES: Final = ("var", "let", "const", "using")
_WITH_HEAD: Final = ("if", "while", "with", "switch")
_WITH_BODY: Final = ("else", "do", "try", "finally")
_DECLARATIONS: Final = ("type", "interface", "namespace", "module", "abstract", "declare")
_INFIX: Final = ("in", "instanceof", "as", "satisfies")

_NAMESPACE: Final = (
    "namespaces that contain values are not supported",
    "Use a separate module or an object instead.",
)
_IMPORT_EQUALS: Final = (
    "`import x =` is not supported in JavaScript modules",
    'Write `import x from "module"`, or `const x = a.b`.',
)
_EXPORT_EQUALS: Final = (
    "`export =` is not supported in JavaScript modules",
    "Write `export default`.",
)


class Name(NamedTuple):
    """A name of this module in an import or an export, and what to blank if it is only a type."""

    name: str
    start: int
    end: int
    is_type: bool = False  # it says so itself
    is_statement: bool = False  # `export default NAME`


class Import(NamedTuple):
    """A statement that imports names; all of it goes when no name is left."""

    start: int
    end: int
    names: list[Name]


class Statements(Enums):
    """Goes past a module."""

    def __init__(self, source: str) -> None:
        self.imports: list[Import] = []
        self.exports: list[Name] = []
        self.starts: list[int] = []  # of the top-level statements
        self.catch_bodies: list[int] = []  # the positions behind their opening braces
        super().__init__(source)

    def module(self) -> None:
        """Go past all."""
        while self.kind != Kind.END:
            if not self.is_name("catch"):  # which belongs to the block before it
                self.starts.append(self.start)
            self.statement()

    def block(self, *, is_body: bool = False) -> None:
        """Go past `{` statements `}`; `is_body` says that they are those of a function."""
        self.expect("{")
        with self.within(Scope(self.scope, holds_vars=is_body)):
            while not self.take("}"):
                self.statement()

    def statement(self) -> bool:
        """Go past a statement, and drop it if it is only about types; return whether it was.

        The heads of `if`, `else` and the like count as statements of their own.
        """
        start, edits = self.start, len(self.edits)
        is_type = False
        if self.is_mark("{"):
            self.block()
        elif self.is_mark("@"):
            raise self.refuse(start, *NO_DECORATORS)
        elif self.kind == Kind.NAME:
            is_type = self._named_statement()
        elif not self.take(";"):
            self._expression_statement()
        if is_type:
            self.take(";")
            self.drop(start, edits)
        return is_type

    def _named_statement(self) -> bool:
        """Go past a statement that begins with a name; return whether it is only about types."""
        word = self.text
        kind, following, after_break = self.peek()
        is_before_name = kind in (Kind.NAME, Kind.STRING) and not after_break
        if kind == Kind.MARK and following == ":":  # a label, or `default`
            self.next()
            self.next()
            if word != "default":
                self._brace_enum()
        elif word in ("import", "export") and following not in ("(", "."):
            return self._import() if word == "import" else self._export()
        elif word == "function" or (word == "async" and following == "function"):
            self.take("async")
            return not self.function()
        elif word == "class":
            self.class_()
        elif self._is_enum():
            self.enum()
        elif word in _DECLARATIONS and is_before_name and following not in _INFIX:
            return self._declaration()
        elif word in _VARIABLES and (kind == Kind.NAME or following in ("{", "[")):
            self._variables()
            self.take(";")
        elif word == "await" and following == "using":
            self.next()
        elif word == "for":
            with self.within():
                self._for()
        elif word in _WITH_HEAD:
            self.next()
            self.expect("(")
            self.expression()
            self.expect(")")
            self._brace_enum()
        elif word in _WITH_BODY:
            self.next()
            self._brace_enum()
        elif word == "catch":
            self._catch()
        elif word == "case":
            self.next()
            self.assignment(in_choice=True)
            self.expect(":")
        elif word in ("return", "throw"):
            self.next()
            if not self.after_break and not self.is_mark(";", "}"):
                self._expression_statement()
        else:
            self._expression_statement()
        return False

    def _expression_statement(self) -> None:
        is_super = self.is_name("super") and self.peek()[1] == "("
        self.assignment()
        if is_super and self.after_super:
            self.write(self.last_end, self.last_end, self.after_super)
        if self.take(","):
            self.expression()
        self.take(";")

    def _is_enum(self) -> bool:
        return self.is_name("enum") or (self.is_name("const") and self.peek()[1] == "enum")

    def _brace_enum(self) -> bool:
        """Go past an enum that is the whole body of a statement; return whether one is here.

        It becomes several statements, so it needs braces.
        """
        if not self._is_enum():
            return False
        self.write(self.last_end, self.last_end, " {")
        self.enum()
        self.write(self.last_end, self.last_end, "}")
        return True

    def _catch(self) -> None:
        self.next()
        with self.within():
            if self.is_mark("("):
                self.signature()
            self.catch_bodies.append(self.end)
            self.block()

    def _variables(self) -> None:
        scope = self.scope.of_vars() if self.is_name("var") else self.scope
        self.next()
        while True:
            self.binding(scope)
            if self.is_mark("!") and not self.after_break:
                self.blank(self.start, self.end)
                self.next()
            self.blank_annotation()
            if self.take("="):
                self.assignment()
            if not self.take(","):
                return

    def _for(self) -> None:
        self.next()
        self.take("await")
        self.expect("(")
        if self.is_name("await") and self.peek()[1] == "using":
            self.next()
        if self.is_name(*_VARIABLES) and self.peek()[1] not in ("of", "in", ".", "(", ";", "="):
            self._variables()
        while not self.take(")"):
            if not (self.take(";") or self.take("of") or self.take("in")):
                self.expression()
        if not self._brace_enum():
            self.statement()

    # -- declarations of TypeScript

    def _declaration(self) -> bool:
        """Go past one; return whether it is only about types."""
        start, word = self.start, self.text
        self.next()
        if word == "abstract":
            self.blank(start, self.last_end)
            self.class_()
            return False
        if word == "declare":
            self._ambient()
            return True
        self.scope.types.add(self.text)
        if word in ("namespace", "module"):
            if not self._namespace():
                raise self.refuse(start, *_NAMESPACE)
            return True
        self.next()
        if self.is_mark("<"):
            self.balanced()
        if word == "type":
            self.expect("=")
            self.type()
            return True
        if self.take("extends"):
            self.type()
            while self.take(","):
                self.type()
        self.balanced()
        return True

    def _ambient(self) -> None:
        """Go past what `declare` says is elsewhere."""
        if not self.is_name("namespace", "module", "global"):
            enums = dict(self.scope.enums)  # one that is only declared has no variable yet
            self.statement()
            self.scope.enums = enums
            return
        self.next()
        while self.kind in (Kind.NAME, Kind.STRING) and not self.after_break:
            self.next()
            self.take(".")
        if self.is_mark("{"):
            self.balanced()

    def _namespace(self) -> bool:
        """Go past a namespace; return whether it has only types."""
        while not self.is_mark("{"):
            self.next()
            if not self.is_mark("{"):
                self.expect(".")
        self.next()
        is_type = True
        with self.within():
            while not self.take("}"):
                is_type &= self.statement()
        return is_type

    # -- modules

    def _import(self) -> bool:
        start = self.start
        self.next()
        following = self.peek()[1]
        is_type = self.is_name("type") and following not in ("from", ",", "=")
        if is_type:
            self.next()
        names: list[Name] = []
        if self.kind == Kind.NAME:
            at, name = self.start, self.text
            self.next()
            if self.is_mark("=") and not is_type:
                raise self.refuse(start, *_IMPORT_EQUALS)
            if self.take("="):
                self.type()
                return True
            self.take(",")
            names.append(Name(name, at, self.last_end))
        if self.take("*"):
            self.expect("as")
            names.append(Name(self.text, self.start, self.start))  # goes with the whole statement
            self.next()
        elif self.is_mark("{"):
            names += self._names(is_import=True)
        self._from()
        self.scope.types.update(name.name for name in names if is_type or name.is_type)
        if names and not is_type:
            self.imports.append(Import(start, self.last_end, names))
        return is_type

    def _from(self) -> None:
        """Go past `from "module" with {type: "json"}`."""
        self.take("from")
        if self.kind != Kind.STRING:
            raise Unexpected(self.start)
        self.next()
        if self.take("with") or (not self.after_break and self.take("assert")):
            self.balanced()
        self.take(";")

    def _names(self, *, is_import: bool) -> list[Name]:
        """Go past `{ a, b as c, type D }`; return the names that they have in this module."""
        names = []
        self.expect("{")
        while not self.take("}"):
            start = self.start
            words = []  # `type` and `as` may be names too, so only their number tells
            while self.kind in (Kind.NAME, Kind.STRING):
                words.append(self.text)
                self.next()
            is_type = len(words) in (2, 4) and words[0] == "type"
            words = words[1:] if is_type else words
            if len(words) != 1 and words[1:-1] != ["as"]:
                raise Unexpected(start)
            name = words[-1] if is_import else words[0]
            if not self.is_mark("}"):
                self.expect(",")
            names.append(Name(name, start, self.last_end, is_type))
        return names

    def _export(self) -> bool:
        start = self.start
        self.next()
        following = self.peek()[1]
        if self.is_mark("="):
            raise self.refuse(start, *_EXPORT_EQUALS)
        if self.is_name("import"):
            raise self.refuse(start, *_IMPORT_EQUALS)
        if self.take("default"):
            return self._default(start)
        is_type = self.is_name("type") and following in ("{", "*")
        if is_type:
            self.next()
        if self.take("*"):
            if self.take("as"):
                self.next()
            self._from()
        elif self.is_mark("{"):
            names = self._names(is_import=False)
            is_from = self.is_name("from")
            if is_from:
                self._from()
            else:
                values = [name for name in names if not name.is_type]
                self.references += [Reference(name.name, name.start, self.scope) for name in values]
            if not is_type:
                self.exports += [name for name in names if name.is_type or not is_from]
        elif self.take("as"):  # `export as namespace X`
            self.next()
            self.next()
            return True
        elif self._is_enum():
            self.enum(export_at=start)
        else:
            return self._named_statement()
        return is_type

    def _default(self, start: int) -> bool:
        """Go past what follows `export default`."""
        _, following, _ = self.peek()
        if self.is_name("function", "class", "interface", "abstract") or (
            self.is_name("async") and following == "function"
        ):
            return self._named_statement()
        name, end = self.text, self.end
        self.assignment()
        if self.last_end == end:
            self.exports.append(Name(name, start, end, is_statement=True))
        return False
