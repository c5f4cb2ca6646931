"""TypeScript becomes JavaScript in its place, or is refused with its line and a remedy."""

from __future__ import annotations

import re

import pytest

from actors.core.typescript import TypeScriptError, to_javascript
from tests.unit.javascript.scripts import ran


def squeezed(source: str) -> str:
    return " ".join(to_javascript(source).split())


@pytest.mark.parametrize(
    ("source", "javascript"),
    [
        ("let a: A<B> = 1, b!: C, [c]: [D] = x;", "let a = 1, b , [c] = x;"),
        ("const f = async <T,>(x?: T): x is U => x as any as T;", "const f = async (x ) => x ;"),
        (
            "f<T>(x!.y) < z; new A<B<C>>(); tag<T>`a${x as T}`",
            "f (x .y) < z; new A (); tag `a${x }`",
        ),
        ("if (a < b && c > (d)) x = a < b;", "if (a < b && c > (d)) x = a < b;"),
        (
            "x = a ? (b) : c => d; y = a ? (b): T => c : d",
            "x = a ? (b) : c => d; y = a ? (b) => c : d",
        ),
        ("x = <T>y + <U>{}; z = () => <V>{ a: 1 }", "x = y + ( {}); z = () => ( { a: 1 })"),
        ("function f(this: A, b: B): void; function f(b) {}", "; function f(b) {}"),
        ("for (const a of b as C[]) /[/]d:e/.test(a)", "for (const a of b ) /[/]d:e/.test(a)"),
        (
            "switch (a) { case (b): c(); default: d as E }",
            "switch (a) { case (b): c(); default: d }",
        ),
        ("a + b as any < c as D; a >>= b as C * d", "a + b < c ; a >>= b * d"),
        ("f = (): (void) => {}; g = (): ((a) => b) => c", "f = () => {}; g = () => c"),
        ("#!/usr/bin/env node\nlet a: b", "#!/usr/bin/env node let a"),
        ("try {} catch (e: unknown) {}", "try {} catch (e ) {}"),
        (
            "type = 1; declare(); namespace\n.a; abstract",
            "type = 1; declare(); namespace .a; abstract",
        ),
        ("declare const a: B; declare module 'c' { let d }\ne", "; ; e"),
        ("namespace N { export type A = 1 }", ";"),
        ("interface A<in out T> extends B<T> { <U>(a): b\n (c): d }", ";"),
        ("type A<T> = T extends (infer U extends B)[] ? | C | D : { [k in E]?: F }", ";"),
    ],
)
def test_types_become_spaces(source: str, javascript: str) -> None:
    assert squeezed(source) == javascript


# Each line has its types between « and ». ¶ is a line break.
PROGRAMS = r"""
a, b«!»; (a, b«!»); `${a«!»}`; a?.b«!»; a?.[b«!»]; x = a / b«!» / c; a >= b«!»; a > b«!»
x = class A«<T>» extends B«<T>» {}; x = class extends B {}; x = class «implements I» {}
x = function* f«<T>»(a«: T») { yield* a«!» }; x = async function (a«: T») { await a«!» }
x = async a => a«!»; x = async (a«: T») => { a«!» }; x = async(a«!»); x = async; x = a => { a«!» }
async function f(...a«: T[]») { a«!» } function g(«this: T,» a = b«!») {} async(a«!»)
function f(«this: T») {} function g(readonly, public«: T») {}
function* f() { yield¶{ let b«: T» } x = [yield, yield a«!»] }
x = await; x = typeof¶a«!»; a¶!b; a¶as(b«!»)
x = { get a()«: T» {}, async *b«<T>»() {}, get(c«: T») {}, set: d«!», async, [e«!»]: 1, ...f«!» }
({ a = b«!» } = c); const { d, e: f = g«!», [h«!»]: i, "j": k, ...l }«: T» = m
let [, a, [b], ...c]«: T» = d; var e«!: T»; let f¶!g; let h = 1
class A { static { a«!» } *b()«: T» { c«!» } [d«!»] = e«!»; constructor(f«: T») { g«!» } }
class A { static¶a«: T» = 1; async¶b()«: T» {} static async c()«: T» {} static()«: T» {} }
a: for (const b of c«!») { continue a } for await (d of e«!») f«!»; for (g in h«!»);
for (let a«: T» = 0; a«!»; a++); for (let in a«!»); for (await using a«: T» of b);
await using a«: T» = b; using c«: T» = d; await e«!»; using(f«!»); let = g«!»
switch (a«!») { case b«!»: c«!»; default: d«!» } try { a } catch (e«: T») { e«!» } finally { f«!» }
function f() { return } function g() { return¶{ let a«: T» } } function h() { throw a«!», b«!» }
import("a")«!»; import.meta«!».url; type in a«!»; type« as T»; module instanceof A; module¶a«!»
import a from "a" with { type: "json" }; import b from "b" assert { type: "json" }; a(b«!»)
import type from "a"¶assert(type«!»); export * from "b"; export * as c from "c"; d«!»
export default async function f«<T>»() {}¶(a«!»)
export default class«<T>» {}¶/a/.test(b«!»)
export «abstract» class A { a«: T» = 1 }
f«<T>»¶a; f«<T> as U»; a < b > c; f«<<T>(a: T) => T>»(b); f«<A<<T>() => T>>»(b)
let a«: `a${T}`», b«: (c: `${{ d: 1 }["d"]}`) => void», e«: & T[K] & U», f«: new <T>() => T»
let a«: { -readonly [K in T]-?: 1 }», b«: import("c", { with: {} },).D», e«: (a) => asserts a is T»
let a«: T»¶is(b); let c«: T»¶«<U>»d; let e«: asserts»¶f; let g«: infer | T», h«: ({ a }) => T»
"""


@pytest.mark.parametrize("line", PROGRAMS.strip().splitlines())
def test_only_the_types_go(line: str) -> None:
    marked = line.replace("¶", "\n")
    blanked = re.sub("«(.*?)»", lambda found: " " * len(found[1]), marked)
    assert to_javascript(re.sub("[«»]", "", marked)) == blanked


@pytest.mark.parametrize(
    "source",
    [
        "interface A extends B, C {}",
        "declare global { let a }",
        "declare namespace A.B { let a }",
        "declare module 'a'",
        "namespace A.B { type C = 1 }",
        "import type A = B.C",
        "export as namespace A",
        "export default interface A {}",
        "function f<T extends (a: A<<U>() => U>) => void>(): void",
    ],
)
def test_a_declaration_leaves_nothing(source: str) -> None:
    assert squeezed(f"{source}\nb!") == "; b"


@pytest.mark.parametrize(
    "source",
    [
        "f(a b)",
        "x = { a b }",
        "x = { + }",
        "x = )",
        "let { a b } = c",
        "function f(1) {}",
        "function f(a? b) {}",
        "import a from b",
        "import { a b c } from 'd'",
        "interface A { (",
        "interface A { ) }",
        "interface A { a: `${",
        "let a: { b: 1 c: 2 }",
        "namespace A B {}",
    ],
)
def test_a_syntax_error_is_not_passed_on(source: str) -> None:
    with pytest.raises(TypeScriptError, match="unexpected"):
        to_javascript(source)


def test_classes() -> None:
    source = """abstract class A<T> extends B<T> implements C, D {
        x = 1
        private ["y"]?: number
        static readonly z: T = 2
        get: string
        declare a: T
        abstract b(): T
        [key: string]: any
        c(d: T): void
        override async c(d) {}
    }"""
    assert to_javascript(source).replace(" ", "").splitlines() == [
        "classAextendsB{",
        "x=1",
        ';["y"];',
        "staticz=2",
        "get;",
        ";",
        ";",
        ";",
        ";",
        ";asyncc(d){}",
        "}",
    ]


def test_places_stay() -> None:
    source = "const é: string = '😀';\r\ntype A = {\r\n  b: 1\r\n}\r\nthrow new Error(é as any)"
    javascript = to_javascript(source)
    assert (len(javascript), javascript.count("\r\n")) == (len(source), 4)
    assert javascript.index("throw") == source.index("throw")


def test_no_line_ends_where_a_statement_would() -> None:
    assert squeezed("f = (a): {\n b: C\n} => a") == "f = (a ) => a"
    assert to_javascript("return_ = <\nT>(a) => a") == "return_ = (\n   a) => a"
    assert squeezed("const a = b as C\n(d)") == "const a = b ; (d)"


def test_imports_without_a_value_go() -> None:
    source = """
        import type A from "a"; import B, { type C, D, e } from "b"; import { F } from "f";
        import "g"; import * as h from "h"; import { type } from "i";
        interface I extends F { d: D }
        export { I, e, type C as J }; export type { K } from "k"; export { type L, m } from "m";
        h(type); export default I;"""
    assert squeezed(source) == (
        '; import { e } from "b"; ; import "g"; import * as h from "h"; '
        'import { type } from "i"; ; export { e, }; ; export { m } from "m"; h(type); ; ;'
    )


def test_what_does_something_does_it() -> None:
    code = """
        import { Level } from "./level";
        class Base { constructor(readonly name: string) {} }
        class Job extends Base {
            constructor(name: string, private level = Level.High, public tags?: string[]) {
                super(name)
                this.tags ??= [Level[this.level]];
            }
            show(): string { return `${this.name} ${this.level} ${this.tags}` }
        }
        export const run = (): unknown => [new Job("a").show(), Level];
    """
    level = (
        'export enum Level { Low = 1, Mid, High = Mid << Low, Name = "n", "x-y" = "abc".length }'
    )
    result = ran(code, {"level.ts": level}, name="main.ts")
    members = {"Low": 1, "Mid": 2, "High": 4, "Name": "n", "x-y": 3}
    names = {"1": "Low", "2": "Mid", "3": "x-y", "4": "High"}
    assert result.output == ["a 4 High", {**members, **names}]


@pytest.mark.parametrize(
    ("source", "line", "column", "message", "remedy"),
    [
        ("a;\n  namespace N { let a = 1 }", 2, 3, "namespaces that contain values", "Use a separ"),
        ("\r\n@dec class A {}", 2, 1, "decorators are not supported", "Call the decorator func"),
        ("x = @dec class {}", 1, 5, "decorators are not supported", "Call the decorator func"),
        ("class A { @dec b }", 1, 11, "decorators are not supported", "Call the decorator func"),
        ("import a = require('b')", 1, 1, "`import x =` is not supported", "Write `import x from"),
        ("function f(@dec a) {}", 1, 12, "decorators are not supported", "Call the decorator"),
        ("export import a = b.c", 1, 1, "`import x =` is not supported", "Write `import x from"),
        ("export = a", 1, 1, "`export =` is not supported", "Write `export default`"),
        (
            "class A extends B { constructor(private a) { f(super()) } }",
            1,
            32,
            "parameter properties are not supported",
            "D",
        ),
        ("a - b * c as D / d", 1, 11, "removing this cast would change the order", "Put paren"),
        ("let a: = 1", 1, 8, "unexpected `=`", ""),
        ("let a = <div>b</div>", 1, 16, "unexpected", ""),
        ("f(`${a", 1, 7, "unexpected end of input", ""),
        ("(" * 5000, 1, 1, "the code is nested too deeply", ""),
    ],
)
def test_refused(source: str, line: int, column: int, message: str, remedy: str) -> None:
    with pytest.raises(TypeScriptError) as caught:
        to_javascript(source)
    error = caught.value
    assert error.message.startswith(f"line {line}: {message}")
    assert error.remedy.startswith(remedy)
    assert (error.line, error.column) == (line, column) or "deeply" in message


def test_errors_of_typescript_modules() -> None:
    end = ran("import './a'", {"a.ts": "let a;\nexport = a"}).end
    assert end.error.startswith("SyntaxError: a.ts:2:1: `export =` is not supported in JavaScript")
    code = "interface A {\n  b: 1\n}\nexport const run = (a: A): never => { throw new Error('c') }"
    assert ran(code, name="m.ts").end.error == "Error: c\n    at run (m.ts:4:49)"


def test_a_type_that_is_passed_on_as_a_value() -> None:
    modules = {"a.ts": "export { B } from './b'", "b.ts": "export interface B {}"}
    end = ran("import './a'", modules).end
    assert "'B' in module 'b.ts'; if it is a type, write `export type { … } from`" in end.error
