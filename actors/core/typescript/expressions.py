"""Parse expressions and functions.

Only the positions of types matter, so an expression is read as a flat sequence of operands and
operators. Precedence is used only to reject a cast whose removal would change the order of
evaluation. Whether `(` starts the parameters of an arrow function is known only after its `)`, so
the parser tries that reading first, and only once.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from actors.core.typescript.scanner import Kind, Unexpected
from actors.core.typescript.scope import Reference, Scope
from actors.core.typescript.types import Types

_PREFIXES: Final = frozenset({"!", "~", "+", "-", "++", "--", "...", "*"})  # as in `yield* x`
_NAMED_PREFIXES: Final = frozenset({"typeof", "void", "delete", "new", "await", "yield"})
_INFIX: Final = """
    = += -= *= /= %= **= <<= &= |= ^= &&= ||= ??= == != === !== < << <= > + - * / % ** & | ^ && ||
    ?? in instanceof
"""
_OPERATORS: Final = frozenset(_INFIX.split())
_TIGHTNESS: Final = {  # of operators that bind at least as tightly as `as` does
    **dict.fromkeys(("<", ">", "<=", ">=", "in", "instanceof"), 1),
    **dict.fromkeys(("<<", ">>", ">>>"), 2),
    **dict.fromkeys(("+", "-"), 3),
    **dict.fromkeys(("*", "/", "%"), 4),
    "**": 5,
}
_ENDS: Final = frozenset({"", ")", "]", "}", ",", ";", ":", "?"})
_NO_OPERAND: Final = _ENDS | {"=>", "=", ".", "in", "of"}  # behind a variable named like a prefix
TYPE_MODIFIERS: Final = frozenset({"public", "private", "protected", "readonly", "override"})
_AFTER_TYPE_ARGUMENTS: Final = _ENDS | {"(", ".", "?."} | _OPERATORS

_LOOSER: Final = (
    "removing this cast would change the order of evaluation",
    "Put parentheses around the cast: `(a + b as T) * c`.",
)
NO_DECORATORS: Final = (
    "decorators are not supported",
    "Call the decorator function yourself, on the class or its instances.",
)


class Expressions(Types):
    """Goes past expressions, functions and classes, and notes how their types go."""

    def __init__(self, source: str) -> None:
        self.references: list[Reference] = []
        self.scope = Scope()
        self._no_arrow: set[int] = set()  # where parameters of one were looked for in vain
        self._no_arguments: set[int] = set()  # likewise, `<` that compares
        self.properties: list[str] = []  # that parameters of the constructor declare
        super().__init__(source)

    def block(self, *, is_body: bool = False) -> None:
        """Go past `{` statements `}`; `is_body` says that they are those of a function."""
        raise NotImplementedError

    def class_(self) -> None:
        """Go past a class."""
        raise NotImplementedError

    @contextmanager
    def within(self, scope: Scope | None = None) -> Iterator[None]:
        """Parse within a scope; by default within a new one that holds no `var`."""
        outer = self.scope
        self.scope = scope or Scope(outer, holds_vars=False)
        try:
            yield
        finally:
            self.scope = outer

    def drop(self, start: int, edits: int) -> None:
        """Remove all from `start` to here, before which so many `edits` were noted."""
        del self.edits[edits:]
        while self.references and self.references[-1].at >= start:
            self.references.pop()
        self.end_statement(start, self.last_end)

    # -- rows of operands

    def expression(self) -> None:
        """Go past an expression with its commas."""
        self.assignment()
        while self.take(","):
            self.assignment()

    def assignment(self, in_choice: bool = False) -> None:
        """Go past an expression up to a comma. `in_choice` says that a colon ends it."""
        loosest = 0  # of the operators so far to which a cast applies, too; 0: there is none
        while self.operand(in_choice):
            start, is_cast = self.start, False
            while self.is_name("as", "satisfies") and not self.after_break:
                self._blank_cast()
                is_cast = True
            if self.take("?"):
                loosest = 0
                self.assignment(in_choice=True)
                self.expect(":")
                continue
            operator = self._operator()
            if not operator:
                return
            tightness = _TIGHTNESS.get(operator, 0)
            if is_cast and loosest and (tightness > loosest or operator == "**"):
                raise self.refuse(start, *_LOOSER)
            loosest = min(loosest or tightness, tightness)

    def _operator(self) -> str:
        """Go past an operator, if it is one that has a second operand, and return it."""
        start = self.start
        if self.is_mark(">"):  # or `>>=`, which is several tokens here
            while self.is_mark(">", "=") and self.start in (start, self.last_end):
                self.next()
        elif self.text in _OPERATORS:
            self.next()
        return self.source[start : self.last_end] if self.start != start else ""

    def _blank_cast(self) -> None:
        """Blank `as T`; a line that begins like an argument must not become one."""
        start = self.start
        self.next()
        self.type()
        if self.after_break and (self.is_mark("(", "[") or self.kind == Kind.TEMPLATE):
            self.write(start, start + 1, ";")
            start += 1
        self.blank(start, self.last_end)

    def operand(self, in_choice: bool = False) -> bool:
        """Go past an operand; return whether an operator may follow: not behind `x => {}`."""
        while self.text in _PREFIXES or (self.text in _NAMED_PREFIXES and self._has_operand()):
            self.next()
        if self._primary(in_choice):
            return False
        self._postfix()
        return True

    def _has_operand(self) -> bool:
        """Return whether something follows to which this name applies."""
        _, text, after_break = self.peek()
        return text not in _NO_OPERAND and not (after_break and self.text == "yield")

    def _primary(self, in_choice: bool) -> bool:
        """Go past the beginning of an operand; return whether it was an arrow function."""
        if self.kind == Kind.NAME:
            return self._named(in_choice)
        if self.kind == Kind.TEMPLATE:
            self.template(self.expression)
        elif self.kind in (Kind.STRING, Kind.NUMBER):
            self.next()
        elif self.is_mark("/", "/="):
            self.regular_expression()
        elif self.is_mark("("):
            if self._arrow(in_choice):
                return True
            self.next()
            self.expression()
            self.expect(")")
        elif self.is_mark("["):
            self.list_of("[", "]")
        elif self.is_mark("{"):
            self._object()
        elif self.is_mark("<"):
            return self._arrow(in_choice) or self._assertion(in_choice)
        elif self.is_mark("@"):
            raise self.refuse(self.start, *NO_DECORATORS)
        else:
            raise Unexpected(self.start)
        return False

    def _named(self, in_choice: bool) -> bool:
        at, name = self.start, self.text
        _, following, after_break = self.peek()
        if name == "class":
            with self.within():  # the name of an expression is not declared around it
                self.class_()
        elif name == "function" or (name == "async" and following == "function"):
            self.take("async")
            with self.within():
                self.function()
        elif name == "async" and following in ("(", "<") and self._arrow(in_choice):
            return True
        else:
            self.next()
            if name == "async" and self.is_name() and not after_break and self.peek()[1] == "=>":
                name = self.text  # its only parameter
                self.next()
            if self.is_mark("=>"):
                with self.within():
                    self.scope.values[name] = self.start
                    self._arrow_body(in_choice)
                return True
            self.references.append(Reference(name, at, self.scope))
        return False

    def _assertion(self, in_choice: bool) -> bool:
        """Blank the type of `<T>x`, and go past x.

        It gets brackets where it would not be an operand without its type: in `() => <T>{}`, or
        behind a `return` that a line break would end.
        """
        start = self.start
        self.next()
        self.type()
        self.expect(">")
        is_declaration = self.is_mark("{") or self.is_name("async", "function", "class")
        needs_brackets = is_declaration or self.breaks(start, self.start)
        if needs_brackets:
            self.write(start, start + 1, "(")
            start += 1
        self.blank(start, self.last_end)
        is_end = not self.operand(in_choice)
        if needs_brackets:
            self.write(self.last_end, self.last_end, ")")
        return is_end

    def _postfix(self) -> None:
        while True:
            if self.take(".") or self.take("?."):
                if self.kind == Kind.NAME:
                    self.next()
            elif self.is_mark("("):
                self.list_of("(", ")")
            elif self.is_mark("["):
                self.next()
                self.expression()
                self.expect("]")
            elif self.kind == Kind.TEMPLATE:
                self.template(self.expression)
            elif self.is_mark("!", "++", "--") and not self.after_break:
                if self.text == "!":
                    self.blank(self.start, self.end)
                self.next()
            elif not (self.is_mark("<", "<<") and self._blank_arguments()):
                return

    def _blank_arguments(self) -> bool:
        """Blank `<T>` of a call; return False if it is a comparison."""
        start = self.start
        if start in self._no_arguments:
            return False
        if self.attempt(self._arguments_of_call):
            self.blank(start, self.last_end)
            return True
        self._no_arguments.add(start)
        return False

    def _arguments_of_call(self) -> None:
        self.type_arguments()
        if self.is_mark("<", ">", "+", "-") or self.source.startswith("=", self.last_end):
            raise Unexpected(self.start)
        is_call = self.text in _AFTER_TYPE_ARGUMENTS or self.kind == Kind.TEMPLATE
        if not is_call and not self.after_break and not self.is_name("as", "satisfies"):
            raise Unexpected(self.start)

    def list_of(self, opening: str, closing: str) -> None:
        """Go past a bracket with expressions between commas, of which some may be missing."""
        self.expect(opening)
        while not self.take(closing):
            if not self.take(","):
                self.assignment()
                if not self.is_mark(closing):
                    self.expect(",")

    def _object(self) -> None:
        """Go past an object, or the pattern on the left of an assignment."""
        self.expect("{")
        while not self.take("}"):
            if self.is_mark("..."):
                self.assignment()
            else:
                self._property()
            if not self.is_mark("}"):
                self.expect(",")

    def _property(self) -> None:
        while self.is_name("get", "set", "async") and self.peek()[1] not in ("(", "<", *_ENDS, "="):
            self.next()
        self.take("*")
        name = Reference(self.text, self.start, self.scope, is_shorthand=True)
        self.key()
        if self.is_mark("(", "<"):
            with self.within():
                self.signature()
                self.block(is_body=True)
        elif self.take(":"):
            self.assignment()
        else:
            self.references.append(name)
            if self.take("="):
                self.assignment()

    def key(self) -> None:
        """Go past the name of a property."""
        if self.is_mark("["):
            self.next()
            self.expression()
            self.expect("]")
        elif self.kind in (Kind.NAME, Kind.STRING, Kind.NUMBER):
            self.next()
        else:
            raise Unexpected(self.start)

    # -- functions

    def _arrow(self, in_choice: bool) -> bool:
        """Go past an arrow function whose parameters have brackets, if one is here."""
        start, references = self.start, len(self.references)
        if start in self._no_arrow:
            return False
        with self.within():
            if self.attempt(lambda: self._arrow_function(in_choice)):
                return True
        del self.references[references:]
        self._no_arrow.add(start)
        return False

    def _arrow_function(self, in_choice: bool) -> None:
        """Go past an arrow function.

        No line may end before its parameters nor before its arrow. If it does so within a type, the
        bracket of the parameters moves to the type's other end.
        """
        self.take("async")
        start = self.start
        if self.is_mark("<"):
            self.balanced()
            if self.breaks(start, self.start):
                self.write(start, start + 1, "(")
                self.blank(start + 1, self.end)
            else:
                self.blank(start, self.last_end)
        self._parameters()
        start, is_typed = self.last_end, self.take(":")
        if is_typed:
            self.type()
            if self.breaks(start, self.last_end):
                self.blank(start - 1, self.last_end - 1)
                self.write(self.last_end - 1, self.last_end, ")")
            else:
                self.blank(start, self.last_end)
        self._arrow_body(in_choice)
        if is_typed and in_choice and not self.is_mark(":"):
            raise Unexpected(self.start)  # it was `a ? (b) : c => d`

    def _arrow_body(self, in_choice: bool) -> None:
        self.expect("=>")
        if self.is_mark("{"):
            self.block(is_body=True)
        else:
            with self.within(Scope(self.scope)):
                self.assignment(in_choice)

    def function(self) -> bool:
        """Go past a function; return whether it has a body: one without declares only types."""
        self.expect("function")
        self.take("*")
        if self.kind == Kind.NAME:
            self.scope.values[self.text] = self.start
            self.next()
        with self.within():
            self.signature()
            if not self.is_mark("{"):
                return False
            self.block(is_body=True)
        return True

    def signature(self) -> None:
        """Go past the parameters and the type of a function."""
        self.blank_type_parameters()
        self._parameters()
        self.blank_annotation()

    def _parameters(self) -> None:
        self.expect("(")
        while not self.take(")"):
            self._parameter()
            if not self.is_mark(")"):
                self.expect(",")

    def _parameter(self) -> None:
        start = self.start
        if self.is_mark("@"):
            raise self.refuse(start, *NO_DECORATORS)
        if self.is_name("this"):
            self.next()
            if self.take(":"):
                self.type()
            if self.is_mark(","):
                self.blank(self.start, self.end)
            self.blank(start, self.last_end)
            return
        is_property = False
        while self.is_name(*TYPE_MODIFIERS) and self.peek()[0] == Kind.NAME:
            is_property = True
            self.blank(self.start, self.end)
            self.next()
        if is_property:
            self.properties.append(self.text)
        self.take("...")
        self.binding(self.scope)
        if self.is_mark("?"):
            self.blank(self.start, self.end)
            self.next()
            if not self.is_mark(":", ",", ")", "="):
                raise Unexpected(self.start)
        self.blank_annotation()
        if self.take("="):
            self.assignment()

    def binding(self, scope: Scope) -> None:
        """Go past a name, or a pattern of names, and declare them in a scope."""
        if self.is_mark("{", "["):
            self._pattern(scope)
        elif self.kind == Kind.NAME:
            scope.values[self.text] = self.start
            self.next()
        else:
            raise Unexpected(self.start)

    def _pattern(self, scope: Scope) -> None:
        closing = "}" if self.is_mark("{") else "]"
        self.next()
        while not self.take(closing):
            if self.take(","):
                continue
            is_plain = self.take("...") or closing == "]"
            if not is_plain and (self.kind != Kind.NAME or self.peek()[1] == ":"):
                self.key()
                self.expect(":")
            self.binding(scope)
            if self.take("="):
                self.assignment()
            if not self.is_mark(closing):
                self.expect(",")
