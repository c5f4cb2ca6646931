"""A job that ignores `node_branch`, as stored work does, finds `process` as it did in 0.9.0."""

import pytest

from tests.unit.javascript.scripts import ran

PORTABLE = "const run = () => typeof process === 'undefined' ? 'web' : require('os').EOL"


def stored(code, modules={}):  # noqa: B006
    return ran(code, modules, env={"A": "a"}, ignore=["node_branch"])


def test_a_branch_for_node_fails_with_the_key_that_avoids_it():
    assert "main.js tests for `process`" in (error := ran(PORTABLE).end.error)
    assert "`ignore: [node_branch]`" in error
    assert stored(PORTABLE).output == "web"
    assert "node_branch" not in ran("process.env.A; require('os')", env={}).end.error


@pytest.mark.parametrize("test", ["typeof process === 'object'", "!!(globalThis as any).process"])
def test_a_test_in_one_module_hides_it_from_all(test):
    code = "import { isNode } from './a.ts'; export const run = () => isNode && process.env.A"
    modules = {"a.ts": f"export const isNode = {test}"}
    assert stored(code, modules).output is False
    error = stored("import './a.ts'; process.env.A", modules).end.error
    assert "a.ts tests for `process`: `ignore: [node_branch]` hides it" in error


def test_code_that_only_looks_for_it_finds_none():
    assert stored("const run = () => 'process' in globalThis").output is False


@pytest.mark.parametrize("other", ["", "// typeof process", "({ process: 1 }).process"])
def test_code_that_only_uses_it_finds_it(other):
    assert stored(f"{other}\nconst run = () => process.env.A").output == "a"
