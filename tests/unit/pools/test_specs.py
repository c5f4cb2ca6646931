"""`placement.pool` in specs, and `execution.pools` in the configuration."""

from __future__ import annotations

import json
from functools import partial
from itertools import chain

import pytest

from actors.core.pipeline_spec import parse_pipeline
from actors.core.spec import parse_job, pools
from actors.core.spec.broadcast import parse_broadcast
from actors.errors import ConfigError, InvalidSpec
from jobd.api.jobs.written_job import written_job
from jobd.node.config import load
from tests.docs.pages import ROOT

COMMAND = {"name": "j", "type": "command", "cmd": "true", "placement": {"pool": "big"}}
CONTAINER = {"name": "j", "type": "container", "image": "busybox", "placement": {"pool": "big"}}


def parsed(spec, parse=parse_job):
    return parse(json.dumps(spec).encode(), now_ms=0)


def test_a_pool_is_the_executor():
    spec = parsed(COMMAND | {"resources": {"gpu": 2}})
    assert (spec.executor, spec.local_gpu) == ("pool/big", None)
    assert parsed(written_job(spec)) == spec


@pytest.mark.parametrize(
    ("spec", "key"),
    [
        (COMMAND | {"placement": {"pool": "big", "node": "n"}}, "placement.node"),
        (COMMAND | {"placement": {"pool": "big", "labels": {"a": "b"}}}, "placement.labels"),
        (COMMAND | {"interactive": True}, "interactive"),
        (COMMAND | {"expires": "1h"}, "expires"),
        (COMMAND | {"user": "ada"}, "user"),
        (CONTAINER | {"volumes": ["/a:/b"]}, "volumes"),
        (CONTAINER | {"cwd": "/", "checkpoint": {"folder": True}}, "cwd"),
        (CONTAINER | {"cwd": "//app/..", "checkpoint": {"folder": True}}, "cwd"),
        (CONTAINER | {"resources": {"gpu": {"model": "A100"}}}, "resources.gpu.model"),
    ],
)
def test_a_key_that_the_pool_cannot_honour_is_rejected_by_name(spec, key):
    with pytest.raises(InvalidSpec) as caught:
        parsed(spec)
    (problem,) = caught.value.problems
    assert problem.path == f"$.{key}"
    assert f"pool does not support {key}: " in problem.message
    parsed(spec | {"placement": spec["placement"] | {"pool": None}})


@pytest.mark.parametrize(
    ("key", "rejected", "accepted"),
    [
        ("stdin", "input", "null"),
        ("files", [{"dataset": "texts"}], [{"secret": "key"}]),
        ("init", False, True),
        ("user", "1000:staff", "1000:1000"),
        ("extra_hosts", ["db:host-gateway"], ["db:10.0.0.5"]),
    ],
)
def test_a_pod_supports_only_some_values_of_a_key(key, rejected, accepted):
    parsed(CONTAINER | {"input": 1, key: accepted})
    with pytest.raises(InvalidSpec) as caught:
        parsed(CONTAINER | {"input": 1, key: rejected})
    assert [problem.path for problem in caught.value.problems] == [f"$.{key}"]


@pytest.mark.parametrize(
    ("keys", "executor", "warned"),
    [
        ({"reuse": True, "preempt": True}, "pool/big", ["$.preempt", "$.reuse"]),
        ({"preempt": False}, "pool/big", []),
        ({"resources": {"gpu": {"memory": "1GiB"}}}, "pool/big", ["$.resources.gpu.memory"]),
        ({"placement": {"pool": "big", "spread": True}}, "pool/big", ["$.placement.spread"]),
        ({"durable": True, "user": "ada"}, "python", ["$.durable"]),
    ],
)
def test_a_hint_is_accepted_with_a_warning(keys, executor, warned):
    step = {"type": "python", "code": "1", "function": "f", "placement": {"pool": "big"}} | keys
    warnings = []
    spec = parsed(step | {"name": "j"}, partial(parse_job, warnings=warnings))
    assert (spec.executor, spec.preempt, "reuse" in spec.backend) == (executor, False, False)
    assert sorted(each.path for each in warnings) == warned
    parsed({"name": "p", "jobs": {"a": step}}, parse_pipeline)


@pytest.mark.parametrize(
    "keys",
    [
        {"files": [{"secret": "key"}]},
        {"files": [{"dataset": "d"}]},
        {"checkpoint": {}},
        {"checkpoint": {"copy_every": "1m"}},
    ],
)
def test_a_pool_takes_files_and_checkpoints(keys):
    spec = parsed(COMMAND | keys)
    assert parsed(written_job(spec)) == spec


def test_the_manual_lists_every_key_that_a_pool_refuses_or_does_not_follow():
    table = (ROOT / "docs/reference/pools.md").read_text().split("\n## ")[1]
    keys = chain(pools._IN_ANY_POOL, pools._HINTS, *pools._REFUSED.values())
    assert [key for key in keys if f"{key.rpartition('.')[2]}`" not in table] == []


def test_javascript_and_broadcasts_run_only_on_nodes():
    with pytest.raises(InvalidSpec, match="a job of type js runs only on a node"):
        parsed({"name": "j", "type": "js", "code": "1", "placement": {"pool": "big"}})
    with pytest.raises(InvalidSpec, match="a broadcast does not support placement"):
        parsed(COMMAND, parse_broadcast)


def configured(tmp_path, pools, environment=None):
    (file := tmp_path / "jobd.yaml").write_text(f"execution:\n  pools: {pools}")
    return load(file, environment or {}, {}).execution.pools


def test_the_environment_sets_single_keys_of_a_pool(tmp_path):
    prefix = "JOBD_CFG_EXECUTION__POOLS__BIG__"
    environment = {f"{prefix}AHEAD": "3", f"{prefix}LARGEST__CPU": "0.5"}
    ray = "{address: 'http://head', token: {secret: t}}"
    pool = configured(tmp_path, f"{{big: {{ray: {ray}}}}}", environment)["big"]
    assert (pool.kind, pool.secrets, pool.ahead, pool.largest.cpu) == ("ray", ("t",), 3, 0.5)


@pytest.mark.parametrize(
    ("pools", "cause", "remedy"),
    [
        ("5", "execution.pools (", "a mapping from each pool's name"),
        ("{1: {kubernetes: {}}}", "execution.pools (", "a mapping from each pool's name"),
        ("{Big: {kubernetes: {}}}", "'Big' is not a valid name", "lowercase"),
        ("{big: 5}", "execution.pools.big (", "a mapping with the keys ray, kubernetes"),
        ("{big: {}}", "execution.pools.big is", "exactly one of"),
        ("{big: {ray: {}}}", "missing required field `address`", "the keys address"),
        ("{big: {ray: {adress: x}}}", "big.ray.adress (", "mean execution.pools.big.ray.address?"),
        ("{big: {ray: {address: 'http://h', token: x}}}", "big.ray.token (", "the keys secret"),
        ("{big: {kubernetes: {}, slots: 0}}", "big.slots is", "from 1 to 10000"),
        (
            "{big: {kubernetes: {in_cluster: true}, largest: {cpu: a}}}",
            "big.largest.cpu (",
            "a number",
        ),
        (
            "{big: {kubernetes: {in_cluster: true}, largest: {memory: a}}}",
            "big.largest.memory is",
            "a size",
        ),
    ],
)
def test_a_wrong_setting_is_named_with_its_pool(tmp_path, pools, cause, remedy):
    with pytest.raises(ConfigError) as caught:
        configured(tmp_path, pools)
    assert cause in caught.value.message
    assert remedy in caught.value.remedy


@pytest.mark.parametrize("keys", [{"tasks": 2}, {"cwd": "/srv"}])
def test_a_node_refuses_copies_that_it_would_not_make(keys):
    spec = {"name": "j", "type": "command", "shell": "true"}
    parsed(spec := spec | {"checkpoint": {"copy_every": "1m", "folder": True}})
    with pytest.raises(InvalidSpec, match="copy_every"):
        parsed(spec | keys)
