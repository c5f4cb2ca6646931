"""No message or page advises to empty a data directory, whose `work/` may hold a workspace."""

import re

import pytest

from tests.docs.pages import ROOT

EMPTYING = re.compile(
    r"\bempty (its|their|the|this) (data director|directory|one\b)"
    r"|(join|start),? (again )?(with|on) an empty"
    r"|delete everything in [^.]*?data director\w+ "
    r"(?!except `?keys/`?, `?work/[^;]{,50}containers/volumes/)",
    re.IGNORECASE,
)


@pytest.mark.slow
def test_no_advice_deletes_a_workspace():
    patterns = ("jobd/**/*.py", "actors/**/*.py", "docs/[gors]*/*.md", "README.md")
    paths = (path for pattern in patterns for path in ROOT.glob(pattern))
    texts = {path: re.sub(r'"?\n\s*(f?")?', " ", path.read_text()) for path in paths}
    found = {str(path): EMPTYING.search(" ".join(text.split())) for path, text in texts.items()}
    assert not {name: match[0] for name, match in found.items() if match}
