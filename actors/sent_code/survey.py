"""Follows a definition to everything that it uses, and decides how each of those things travels."""

from __future__ import annotations

import ast
import builtins
import hashlib
import operator
import sys
from collections.abc import Callable
from functools import partial
from types import CellType, FunctionType, ModuleType
from typing import Any, Final

from actors.sent_code import code
from actors.sent_code.data import CONTAINERS, SCALARS, contents_of, is_data, is_record, is_remote
from actors.sent_code.imports import as_the_script_did, by_own_name, submodules
from actors.sent_code.members import wrapped_by
from actors.sent_code.needs import Needs, needs_of
from actors.sent_code.nodes import Node, calling, leaf, tuple_of
from actors.sent_code.ordering import in_order, reached_from
from actors.sent_code.recipes import Recipe, recipe_for, recipe_for_class
from actors.sent_code.results import changed_attributes, known_results
from actors.sent_code.scopes import Scope
from actors.sent_code.sources import NoSource
from actors.sent_code.syntax import position
from actors.sent_code.watch import MISSING, Read, Watch

_WRAPS: Final = ("__name__", "__qualname__", "__doc__")


class Survey:
    """The `code` of a definition, and a `watch` on what that was made from."""

    def __init__(self, definition: Any) -> None:
        self.watch = Watch()
        self._things: dict[int, tuple[Any, Node]] = {}  # by id, which the object keeps in use
        self._values: dict[int, tuple[Read, Node]] = {}
        self._steps: dict[code.Step, Node] = {}
        self._variables: dict[tuple[int, str], Node] = {}
        self._classes: list[Node] = []
        self._identities: dict[Node, str] = {}
        self._missing: dict[str, str] = {}
        self._assigned: set[str] = set()
        self._namespace = vars(sys.modules["__main__"])  # of the statement at hand
        name = getattr(definition, "__qualname__", repr(definition))
        result = self._code(name, definition)
        if result is None:
            raise TypeError(f"can't send {name}; define a class or function with `class` or `def`")
        for name, user in self._missing.items():
            if name not in self._assigned:
                raise TypeError(
                    f"can't send {user}, because it uses the name {name}, which has no value here; "
                    f"define {name} first, or pass it as an argument"
                )
        self._identities = {node: self._identity(node) for node in self._classes}
        self.code = in_order(result)

    def _identity(self, record: Node) -> str:
        """Return a digest of all that a class uses, or "" if some of that has state."""
        reached = reached_from(record)
        if any(each.has_state or each.name in self._assigned for each in reached):
            return ""
        alone = in_order(record)
        values = [self.watch.fixed(each.name) for each in alone.steps if type(each) is code.Value]
        return hashlib.sha256(ascii((alone, values)).encode()).hexdigest()[:32]

    def _read(self, name: str, read: Read) -> Node:
        """Return the node for whatever a variable or an attribute holds."""
        thing = read()
        contents = contents_of(thing)
        if contents.has_code and type(thing) in CONTAINERS:
            return self._container(name, self.watch.same(read))
        if not is_data(thing) and (node := self._code(name, thing)):
            self.watch.same(read)
            return node
        if type(thing) not in SCALARS and id(thing) in self._values:
            first, node = self._values[id(thing)]
            self.watch.equal(lambda: read() is first())
            return node
        step = code.Value(self.watch.value(name, read, contents))
        node = self._plain(step)
        self._values[id(thing)] = read, node
        records = sorted(contents.records, key=lambda cls: (cls.__module__, cls.__qualname__))
        node.runs_code, node.has_state = True, type(thing) not in SCALARS
        node.before = [self._part(cls.__qualname__, cls) for cls in records]
        return node

    def _part(self, name: str, thing: Any) -> Node:
        """Return the node for an object that no variable holds."""
        if type(thing) in (str, bool, type(None)) and str(thing).isascii():
            return self._plain(code.Constant(thing))
        if isinstance(thing, Recipe):
            return self._follow(Node(name), thing)
        if type(thing) is tuple:
            return tuple_of([self._part(name, each) for each in thing])
        return self._read(name, lambda: thing)

    def _code(self, name: str, thing: Any) -> Node | None:
        """Return the node that imports or rebuilds an object, or None if it can only be a value."""
        if id(thing) in self._things:
            return self._things[id(thing)][1]
        if step := by_own_name(thing):
            return self._plain(step)
        if not is_remote(thing) and (step := as_the_script_did(thing, self._namespace)):
            return self._plain(step)
        node = Node(name)
        self._things[id(thing)] = thing, node
        if is_remote(thing):
            given = {key: self._part(f"{key} of {name}", each) for key, each in thing.given.items()}
            decorator = calling(Node(), self._plain(code.Imported("actors", "remote")), **given)
            return calling(node, decorator, self._part(name, thing.wrapped))
        if self._decorated(node, thing) or self._member(node, thing):
            return node
        if isinstance(thing, type):
            return self._class(node, thing)
        if isinstance(thing, FunctionType):
            return self._function(node, thing)
        if recipe := recipe_for(thing):
            node.has_state = type(thing) is object  # its identity
            return self._follow(node, recipe)
        del self._things[id(thing)]
        return None

    def _decorated(self, node: Node, wrapper: Any) -> Node | None:
        """Rebuild a wrapper with the decorators of the function inside it, if they made it."""
        function, depth = wrapper, 0
        while (inner := wrapped_by(function)) is not None:
            function, depth = inner, depth + 1
        if not depth or not isinstance(function, FunctionType) or by_own_name(function):
            return None
        if function.__code__.co_name == "<lambda>":
            return None
        scope = Scope(function)
        decorators = scope.decorators()
        if depth > decorators:
            return None
        named = scope.reader(scope.written.statement.name)()
        is_outermost = named is MISSING or wrapper is (named.wrapped if is_remote(named) else named)
        self._define(node, function, scope, decorators if is_outermost else depth)
        is_dispatcher = isinstance(wrapper, FunctionType) and hasattr(wrapper, "dispatch")
        for cls, variant in vars(wrapper).get("registry", {}).items() if is_dispatcher else ():
            if variant is not function:
                register = Recipe(getattr, (wrapper, "register"))
                call = Recipe(operator.call, (register, cls, variant))
                node.after.append(self._part(node.name, call))
        return node

    def _member(self, node: Node, thing: Any) -> Node | None:
        """Reach a method or an inner class through its class."""
        if not isinstance(thing, type | FunctionType):
            return None
        first, *path = thing.__qualname__.split(".")
        owner: Any = self._namespace.get(first)
        found = owner = owner.wrapped if is_remote(owner) else owner
        for name in path:
            found = getattr(found, name, None)
        if not path or found is not thing:
            return None
        getter = Recipe(operator.attrgetter, (".".join(path),))
        return self._follow(node, Recipe(operator.call, (getter, owner)))

    def _class(self, shared: Node, cls: type) -> Node:
        node = Node(shared.name)
        shared.before = [node]
        shared.has_state = not is_record(cls) and not issubclass(cls, BaseException)
        shared.step = lambda index: code.Class(index(node), self._identities.get(shared, ""))
        self._classes.append(shared)
        try:
            scope = Scope(cls)
        except NoSource:
            if not (recipe := recipe_for_class(cls)):
                raise
            self._follow(node, recipe)
            return shared
        self._define(node, cls, scope, scope.decorators())
        statement, attributes = scope.written.statement, vars(cls)
        assert isinstance(statement, ast.ClassDef)
        changed = list(changed_attributes(cls, statement))
        self.watch.equal(attributes.__len__)
        for name in list(attributes):
            read = partial(attributes.get, name, MISSING)
            if name in changed:
                self._set(node, name, self._read(f"{cls.__name__}.{name}", read))
            elif not name.startswith("__"):
                self.watch.same(read)
        return shared

    def _function(self, node: Node, function: FunctionType) -> Node:
        if function.__code__.co_name == "<lambda>":
            raise TypeError(f"can't send {node.name}, because it is a lambda; define it with `def`")
        self._define(node, function, Scope(function), 0)
        if function.__qualname__ != function.__code__.co_qualname:
            for name in _WRAPS:
                self._set(node, name, self._part(name, getattr(function, name)))
        attributes = vars(function)
        for name in self.watch.equal(lambda: list(attributes)):
            read = partial(attributes.get, name, MISSING)
            self._set(node, name, self._read(f"{function.__name__}.{name}", read))
        return node

    def _define(
        self, node: Node, definition: type | FunctionType, scope: Scope, decorators: int
    ) -> Node:
        """Make a node run a definition's statement."""
        outer, self._namespace = self._namespace, scope.namespace
        source = scope.written.source(decorators)
        known = {
            position(each.expression): self._read(each.name, each.read)
            for each in known_results(definition, scope.written.statement)
        }
        needs = needs_of(source, tuple(known))
        self._assigned |= needs.assigned
        namespace = self._once(scope.namespace, lambda: leaf(code.Namespace()))
        cells = {
            name: self._once(cell, self._new_cell)
            for name in needs.names
            if (cell := scope.cell(name))
        }
        node.runs_code = True
        node.before += [namespace, *cells.values(), *known.values()]
        node.step = lambda index: code.Defined(
            source,
            index(namespace),
            tuple((name, index(cell)) for name, cell in cells.items()),
            tuple((where, index(result)) for where, result in known.items()),
        )
        for name in needs.names:
            self._provide(node, name, scope, needs)
        self._namespace = outer
        return node

    def _provide(self, node: Node, name: str, scope: Scope, needs: Needs) -> None:
        """Give a definition one of the variables that it uses."""
        read, cell = scope.reader(name), scope.cell(name)
        thing = read()
        if thing is MISSING or (name in needs.annotations and not self._suits_annotations(thing)):
            self.watch.same(read)
            if name not in needs.optional and (cell or not hasattr(builtins, name)):
                self._missing[name] = scope.written.qualified_name
            return
        variable = self._variable(cell, name, read) if cell else self._global(scope.namespace, name)
        if name in needs.annotations:
            node.after.append(variable)
            node.rather_before.append(variable)
        else:
            (node.before if name in needs.at_once else node.after).append(variable)
        if isinstance(thing, ModuleType):
            paths = [path[1:] for path in needs.paths if path[0] == name]
            for module in sorted({each for path in paths for each in submodules(thing, path)}):
                if self.watch.equal(partial(sys.modules.__contains__, module)):
                    node.before.append(self._plain(code.Imported(module)))

    def _suits_annotations(self, thing: Any) -> bool:
        """Return whether something is worth sending, although only an annotation names it."""
        return bool(
            isinstance(thing, type | int | float)
            or by_own_name(thing)
            or recipe_for(thing)
            or as_the_script_did(thing, self._namespace)
        )

    def _global(self, namespace: dict[str, Any], name: str) -> Node:
        key = id(namespace), name
        if key not in self._variables:
            node = self._variables[key] = Node(name)
            owner = self._once(namespace, lambda: leaf(code.Namespace()))
            value = self._read(name, partial(namespace.get, name, MISSING))
            node.before = [owner, value]
            node.step = lambda index: code.Bound(index(owner), name, index(value))
        return self._variables[key]

    def _variable(self, cell: CellType, name: str, read: Read) -> Node:
        key = id(cell), ""
        if key not in self._variables:
            node = self._variables[key] = Node(name)
            owner, attribute = self._once(cell, self._new_cell), self._part("", "cell_contents")
            calling(node, self._part("", setattr), owner, attribute, self._read(name, read))
        return self._variables[key]

    def _container(self, name: str, container: Any) -> Node:
        """Rebuild a container of code. That code may use the container, so fill it later."""
        if id(container) in self._things:
            return self._things[id(container)][1]
        node, cls = Node(name), type(container)
        node.has_state = True
        self._things[id(container)] = container, node
        parts = (lambda: [*container, *container.values()]) if cls is dict else (lambda: container)
        kept = list(parts())
        self._things[id(kept)] = kept, node
        self.watch.equal(lambda: list(map(id, parts())))
        items = [self._part(f"an item of {name}", each) for each in kept]
        if cls is dict:
            items = list(map(tuple_of, zip(items, items[len(container) :], strict=False)))
        if cls in (tuple, frozenset):
            return calling(node, self._part("", cls), tuple_of(items))
        fill = "__init__" if cls is list else "update"  # decorators may have added the same items
        method = calling(Node(), self._part("", getattr), node, self._part("", fill))
        node.after.append(calling(Node(), method, tuple_of(items)))
        return calling(node, self._part("", cls))

    def _follow(self, node: Node, recipe: Recipe) -> Node:
        part = partial(self._part, f"a part of {node.name}")
        keywords = {name: part(each) for name, each in recipe.keywords.items()}
        return calling(node, part(recipe.function), *map(part, recipe.arguments), **keywords)

    def _set(self, owner: Node, name: str, value: Node) -> None:
        owner.after.append(
            calling(Node(), self._part("", setattr), owner, self._part("", name), value)
        )

    def _new_cell(self) -> Node:
        return calling(Node(), self._plain(code.Imported("types", "CellType")))

    def _once(self, thing: Any, make: Callable[[], Node]) -> Node:
        if id(thing) not in self._things:
            self._things[id(thing)] = thing, make()
        return self._things[id(thing)][1]

    def _plain(self, step: code.Step) -> Node:
        return self._steps.setdefault(step, leaf(step))
