"""Errors in a bundle name the files that it was made from."""

import base64
import json
import random

import pytest

from tests.unit.javascript.scripts import ran

CODE = "const f = () => {\nthrow new Error('a') }; try { f() } catch (e) { console.log(e) }\nf()"


def bundle(mappings, sources=("a.ts", "lib/b.ts"), code=CODE):
    document = json.dumps({"version": 3, "sources": sources, "mappings": mappings})
    encoded = base64.b64encode(document.encode()).decode()
    return f"{code}\n//# sourceMappingURL=data:application/json;base64,{encoded}\n"


def test_errors_and_logged_stacks_name_the_original_places():
    result = ran(bundle("AAAA;ACgBE;ADFF"), name="main.ts")
    assert "at f (lib/b.ts:17:3)\n" in result.log
    assert "at f (lib/b.ts:17:3)\n" in result.end.error
    assert "(a.ts:15:1)" in result.end.error


def test_a_place_without_an_origin_stays():
    assert "at f (main.js:2:" in ran(bundle("AAAA;A")).end.error
    assert "at f (main.js:2:" in ran(bundle("AAAA;;AAAA")).end.error


@pytest.mark.slow
def test_a_damaged_map_never_hides_the_error():
    rng = random.Random(1)
    for _ in range(200):
        mappings = "".join(rng.choices("AAACDg/+,;;!", k=rng.randrange(30)))
        sources = rng.choice([[], ["a"], [None], ["\ud800"], 5])
        assert ran(bundle(mappings, sources)).end.error.startswith("Error: a\n    at f (")


@pytest.mark.parametrize(("origin", "how"), [("a.js", "done"), ("node_modules/a/a.js", "failed")])
def test_in_a_stored_bundle_only_a_package_hides_process_by_any_property_of_that_name(origin, how):
    code = "process.env.A;\nconst root = {}; root.process"
    assert (
        ran(bundle("AAAA;ACAA", ("main.js", origin), code), env={}, ignore=["node_branch"]).end.how
        == how
    )
