"""Classes and functions travel between real processes as source text."""

import os
import subprocess
import sys
from pathlib import Path
from textwrap import dedent

import pytest

ROOT = Path(__file__).parents[3]
PYTHON = os.environ.get("NEAR_PYTHON", sys.executable)
HEAD = "from tests.integration.sent_code.far import far, packed, refusal, unpacked\n"


@pytest.fixture
def python(tmp_path):
    def run(*arguments, typed=None):
        done = subprocess.run(
            [PYTHON, *arguments],
            input=typed,
            cwd=tmp_path,
            env={**os.environ, "PYTHONPATH": str(ROOT), "HOME": str(tmp_path)},
            capture_output=True,
            text=True,
            timeout=60,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout.splitlines()

    return run


@pytest.fixture
def script(python, tmp_path):
    def run(text):
        (tmp_path / "script.py").write_text(HEAD + dedent(text), "utf-8")
        return python("script.py")

    return run


def test_a_class_brings_what_it_uses_and_nothing_else_runs_again(script):
    assert script("""
        import logging, os.path, re, xml.dom.minidom, threading
        from collections import namedtuple
        from dataclasses import dataclass, field
        from enum import Enum
        from functools import lru_cache, partial, wraps
        from os import environ
        from random import randint
        from typing import ClassVar, Generic, NamedTuple, TypeVar
        print("once")
        log, WORD, T = logging.getLogger("mine"), re.compile("a+", re.I), TypeVar("T")
        lock = threading.Lock()
        Pair = namedtuple("Pair", "a b", defaults=[2])
        Size = Enum("Size", "S M")
        class Colour(Enum):
            RED = 1
        class Row(NamedTuple):
            n: int = 4
        @dataclass(frozen=True)
        class Point:
            x: int
            tags: list = field(default_factory=list)
            y: int = field(default=3, repr=False)
            unit: ClassVar[str]
        ORIGIN = [Point(0), Colour.RED, Pair(1), Size.M, Row()]
        FACTOR = 2
        def times(function):
            @wraps(function)
            def wrapper(*arguments):
                return function(*arguments) * FACTOR
            return wrapper
        @lru_cache
        def fib(n):
            return n if n < 2 else fib(n - 1) + fib(n - 2)
        tenth = partial(fib, 10)
        class Base(Generic[T]):
            def child(self):
                return Model.__name__
        class Model(Base[int]):
            guard = threading.Lock()
            @times
            def run(self, lock=1) -> "Unknown":
                return tenth() * lock
            def rest(self):
                return (log.name, WORD.findall("bAa"), os.path.basename("a/b"), randint(1, 1),
                    xml.dom.minidom.__name__, environ is os.environ, super().child(), ORIGIN)
        FACTOR = 3
        far(Model, "it().run(), it.__module__, it.run.__qualname__, *it().rest()")
    """) == [
        "once",
        "(165, '__main__', 'Model.run', 'mine', ['Aa'], 'b', 1, 'xml.dom.minidom', True, 'Model', "
        "[Point(x=0, tags=[]), <Colour.RED: 1>, Pair(a=1, b=2), <Size.M: 2>, Row(n=4)])",
    ]


def test_defaults_and_attributes_keep_their_values(script):
    assert script("""
        import datetime, linecache
        linecache.lazycache("unread.py", globals())
        SIZE, NONE = 1, object()
        def noisy():
            print("computed")
            return 7
        class Model:
            rate = 0.1
            size = SIZE
            day = datetime.date(2020, 1, SIZE)
            _seed = noisy()
            seen = []
            def get(self, size=SIZE, *, other=NONE):
                return size, other is NONE, SIZE, self.size, self._seed, self.rate, self.seen
        def added(self):
            return self.extra
        SIZE = 2
        packed(Model)
        Model.rate, Model.extra, Model.added = 0.5, (1,), added
        Model.seen.append(3)
        far(Model, "*it().get(), it().added(), it.day.day")
    """) == ["computed", "(1, True, 2, 1, 7, 0.5, [3], (1,), 1)"]


def test_closures_keep_their_own_variables_and_share_them(script):
    assert script("""
        n = "global"
        def adder(n):
            def add(x):
                return x + n
            return add
        def outer():
            return n
        def make(limit):
            import json
            one, two, n = adder(1), adder(2), 0
            def bump():
                nonlocal n
                n += 1
            class Base:
                top = limit
            class Local(Base):
                def run(self):
                    bump()
                    return one(0), two(0), n, outer(), json.dumps(self.top), Local.__qualname__
            return Local
        far(make(9), "it().run()")
    """) == ["(1, 2, 1, 'global', '9', 'make.<locals>.Local')"]


def test_a_table_of_functions_and_a_global_that_a_function_creates(script):
    assert script("""
        STEPS, ORDER = {"limit": 3}, []
        def step(cls):
            STEPS[cls.__name__] = cls
            ORDER.append(cls)
            return cls
        @step
        class Double:
            pass
        def prepare():
            global model, json
            import json
            model = 5
        FIRST = (prepare,)
        def run():
            FIRST[0]()
            return sorted(STEPS), ORDER == [STEPS["Double"]], json.loads(f"{model}")
        far(run)
    """) == ["(['Double', 'limit'], True, 5)"]


def test_loaded_code_can_be_sent_on_and_keeps_its_lines(script, tmp_path):
    lines = script("""
        import os, traceback
        from os import environ
        class Broken(Exception):
            pass
        def make(word):
            def fail():
                try:
                    raise Broken(word, "HOME" in environ)
                except Broken:
                    return traceback.format_exc()
            return fail
        fail = make("no")
        def middle():
            far(fail)
            return "done"
        packed(middle)
        os.remove(__file__)
        far(middle)
    """)
    assert lines[1:3] == [
        f'  File "{tmp_path / "script.py"}", line 10, in fail',
        '    raise Broken(word, "HOME" in environ)',
    ]
    assert lines[-3:] == ["Broken: ('no', True)", "", "done"]


def test_two_loads_share_a_record_class_unless_what_it_uses_has_changed(script):
    assert script("""
        from dataclasses import dataclass
        SCALE, SEEN = 2, []
        @dataclass
        class Point:
            x: int
            def scaled(self):
                return self.x * SCALE
        @dataclass
        class Visit:
            def note(self):
                SEEN.append(1)
        class Tally:
            n = 0
        def one(): return Point, Visit, Tally
        def two(): return Point, Visit, Tally, 2
        first, second = packed(one), packed(two)
        SCALE = 3
        first, second, third = (unpacked(*each)() for each in (first, second, packed(two)))
        print([a is b for a, b in zip(first, second)], first[0](1).scaled(), third[0](1).scaled())
    """) == ["[True, False, False] 2 3"]


def test_annotations_mean_what_they_meant(script):
    assert script("""
        import msgspec
        from collections import deque
        from dataclasses import KW_ONLY, dataclass, fields
        from functools import singledispatch
        Size = tuple[int, ...] | None
        class Box(msgspec.Struct):
            size: Size = None
        class Lid(msgspec.Struct):
            pass
        class Argument:
            pass
        @dataclass
        class Order:
            _: KW_ONLY
            n: int = 1
        LIDS = deque([Lid()])
        @singledispatch
        def show(thing):
            return "thing"
        @show.register
        def _(thing: int):
            return "number"
        def run(argument: Argument = None):
            import __main__
            box = msgspec.convert({"size": [1]}, Box)
            return box, len(fields(Order)), LIDS, show(1), show(""), __main__.Argument.__name__
        far(run)
    """) == ["(Box(size=(1,)), 1, deque([Lid()]), 'number', 'thing', 'Argument')"]


def test_a_class_without_methods_is_told_from_a_later_one_of_its_name(python):
    typed = "".join(
        f"@dataclass\nclass Point:\n    {body}\n\nkept.append(Point)\n"
        for body in ("x: int = 1; y: int = 2", "x: int = 1", "x: int = 3")
    )
    typed = f"{HEAD}from dataclasses import dataclass\nkept = []\n{typed}"
    assert python("-i", typed=f"{typed}for each in kept: far(each)\n\n") == [
        "Point(x=1, y=2)",
        "Point(x=1)",
        "Point(x=3)",
    ]


def test_a_repeated_gathering_reuses_the_code_and_sees_changes(script):
    assert script("""
        from actors.sent_code.gathering import gather
        def get(): return A, B
        A = B = [1]
        code, values = gather(get)
        A.append(2)
        print(gather(get)[0] is code, gather(get)[1])
        B = [3]
        print(gather(get)[1])
        A = len
        print(gather(get)[1])
    """) == ["True {'A': [1, 2]}", "{'A': [1, 2], 'B': [3]}", "{'B': [3]}"]


def test_methods_behind_decorators_keep_their_variables(script):
    assert script("""
        import contextlib, functools
        def loud(function):
            def wrapper(*arguments):
                return function(*arguments).upper()
            return wrapper
        def make(a, b, c, d, e):
            class Thing:
                @property
                def first(self): return a
                @functools.cached_property
                def second(self): return b
                @loud
                def third(self): return c
                @staticmethod
                @contextlib.contextmanager
                def fourth(): yield d
                class Inner:
                    def fifth(self): return e
            return Thing
        Thing = make(*"abcde")
        class Outer:
            class Error(Exception): pass
            @classmethod
            def name(cls): return cls.__name__
        Error, name = Outer.Error, Outer.name
        @loud
        @functools.cache
        def once(): return "x"
        def plain(): return "y"
        plain.note = 1
        cached = functools.lru_cache(3)(plain)
        def run():
            it = Thing()
            with it.fourth() as d:
                print(it.first, it.second, it.third(), d, it.Inner().fifth())
            size = cached.cache_info().maxsize
            return Error is Outer.Error, name(), once(), cached(), size, plain.note
        far(run)
    """) == ["a b C d e", "(True, 'Outer', 'X', 'y', 3, 1)"]


def test_a_class_body_finds_the_variables_of_a_running_function(script):
    assert script("""
        import threading
        from dataclasses import dataclass, field
        lock, WIDTH = threading.Lock, 1
        def main():
            size = 3
            @dataclass
            class Row:
                cells: int = field(default=size)
                lock = lock()
                def get(self, *, width=WIDTH + 1):
                    try:
                        return unicode
                    except NameError:
                        return self.cells, width, self.lock.locked()
            globals()["WIDTH"] = 5
            far(Row, "it().get()")
        main()
    """) == ["(3, 2, False)"]


def test_a_reloaded_module_sends_its_new_source(script, tmp_path):
    assert script("""
        import importlib, pathlib
        for answer in (1, 22):
            text = f"def make():\\n def get(): return {answer}\\n return get"
            pathlib.Path("shop.py").write_text(text)
            importlib.invalidate_caches()
            far(importlib.reload(importlib.import_module("shop")).make())
    """) == ["1", "22"]


def test_an_actor_class_is_recreated_with_its_options(script):
    assert script("""
        import actors as ray
        @ray.remote(max_restarts=2)
        class Worker:
            def boss(self):
                return Boss
        @ray.remote
        class Boss:
            def describe(self):
                return Worker.given, Worker.wrapped().boss().wrapped is type(self)
        far(Boss, "it().describe()")
    """) == ["({'max_restarts': 2}, True)"]


def test_what_cannot_be_sent_is_refused_by_name(script):
    lines = script("""
        double = lambda x: 2 * x
        def a(): return double(1)
        def b(): return later()
        exec("def made(): pass")
        def c(): return made()
        for each in (a, b, c):
            refusal(each)
    """)
    assert [line.partition(";")[0] for line in lines] == [
        "can't send double, because it is a lambda",
        "can't send b, because it uses the name later, which has no value here",
        "can't send made, because Python has no source for it",
    ]


def test_a_script_may_be_edited_once_its_source_is_kept(script):
    assert script("""
        from actors.sent_code.gathering import keep_source
        def one(): return 1
        keep_source(one)
        open(__file__, "w").close()
        far(one)
    """) == ["1"]


def test_a_script_that_was_edited_is_not_sent_in_place_of_what_runs(script):
    (line,) = script("""
        from pathlib import Path
        def one(): return 1
        Path(__file__).write_text(Path(__file__).read_text().replace("return 1", "return 2"))
        refusal(one)
    """)
    assert "has changed since Python read it" in line


SESSION = """\
from dataclasses import dataclass
@dataclass
class Point:
    x: int

def helper():
    return Point(1)

class Model:
    def run(self):
        return helper(), N

N = 1
far(Model, "it().run()")
@dataclass
class Point:
    y: int

N = [Point(2)]
far(Model, "it().run()")
def helper():
    return 0

far(Model, "it().run()")
"""
ANSWERS = ["(Point(x=1), 1)", "(Point(y=1), [Point(y=2)])", "(0, [Point(y=2)])"]


def test_pythons_prompt_sends_the_latest_definitions(python):
    assert python("-i", typed=HEAD + SESSION) == ANSWERS


def test_a_command_sends_its_definitions(python):
    first = SESSION.partition('()")\n')
    assert python("-c", HEAD + first[0] + first[1], "argument") == ANSWERS[:1]


def test_jobds_prompt_sends_the_latest_definitions(python):
    prompt = """
        import asyncio
        from jobd.repl import console
        console._Prompt(console._as_main_module({}), asyncio.Runner()).interact("", "")
    """
    shown = python("-c", dedent(prompt), typed=HEAD + SESSION)
    assert [line.lstrip(">. ") for line in shown[:3]] == ANSWERS


def test_a_module_travels_as_its_name_with_the_modules_that_it_imports(script, tmp_path):
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/__init__.py").write_text("")
    (tmp_path / "shop/cart.py").write_text("import json, msgspec\ndef total():\n import tax")
    for name in ("tax", "late", "unused"):
        (tmp_path / f"{name}.py").write_text("")
    assert script("""
        import unused
        from actors.sent_code.gathering import gather
        from actors.sent_code.local_modules import local_modules
        from shop.cart import total
        def run():
            import late, actors
            return total.__module__
        print(gather(total)[0].steps)
        print([path.name for path in local_modules(gather(run)[0])])
        far(run)
    """) == [
        "(Imported(module='shop.cart', name='total'),)",
        "['late.py', 'shop', 'tax.py']",
        "shop.cart",
    ]


def test_a_module_that_creates_actors_when_imported_is_named(script, tmp_path):
    eager = "from actors.core.python.loading import loading\nclass Model: pass\nloading.stop()"
    (tmp_path / "eager.py").write_text(eager)
    (line,) = script("""
        import sys, eager
        sent = packed(eager.Model)
        del sys.modules["eager"]
        try:
            unpacked(*sent)
        except ImportError as error:
            print(error)
    """)
    assert line.startswith("the module eager creates actors")
