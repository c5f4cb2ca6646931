"""A deployed app maps its durable functions by name, so `testing.inline()` must map them too."""

import jobd
from jobd import testing

app = jobd.App("durable-map", deployed=True)


@app.job(durable=True)
def double(n: int) -> int:
    return 2 * n


def test_a_durable_function_of_a_deployed_app_can_be_mapped_inline():
    with testing.inline():
        assert list(double.map([1, 2])) == [2, 4]
