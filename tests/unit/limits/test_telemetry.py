"""The limits of what a node reports about itself."""

from __future__ import annotations

import asyncio
import threading
from types import SimpleNamespace

import pytest
from opentelemetry.sdk.trace.export import SpanExportResult

from actors.core.topic.requests import Lag
from jobd.node.config import Config
from jobd.node.doctor import examination
from jobd.node.telemetry.group_metrics import GroupMetrics
from jobd.node.telemetry.otlp import SpanExport
from jobd.node.wiring import diagnostics
from tests.unit.limits.lowering import lowered
from tests.unit.limits.reaching import refused_later


@pytest.mark.limits(GROUPS_IN_METRICS=2)
def test_the_groups_with_the_most_lag_are_reported() -> None:
    lags = {("t", f"g{n}"): Lag(n, n * 1000) for n in range(3)}
    records, _ = GroupMetrics(lambda: lags).collect()
    assert {sample.labels["group"] for sample in records.samples} == {"g1", "g2"}


@pytest.mark.limits(SPANS_WAITING=2)
def test_spans_are_dropped_and_counted_while_the_endpoint_hangs(monkeypatch) -> None:
    monkeypatch.setattr("jobd.node.telemetry.otlp._GATHER_S", 0.02)

    class Endpoint:
        def export(self, spans: list) -> SpanExportResult:
            is_called.set()
            responds.wait(60)
            return SpanExportResult.SUCCESS

    is_called, responds = threading.Event(), threading.Event()
    export = SpanExport(Endpoint(), lambda span: span)
    export.record("first")
    assert is_called.wait(60)
    for span in ("kept", "kept", "dropped"):
        export.record(span)
    responds.set()
    export.close(60)
    assert [metric.samples[0].value for metric in export.collect()] == [3, 1]


@pytest.mark.limits("DOCTOR_S")
def test_checks_that_hang(tmp_path, monkeypatch) -> None:
    async def scenario() -> None:
        with lowered(DOCTOR_S=0.01):
            (await refused_later("DOCTOR_S", doctor.diagnose(None, None))).advises("disk")
        responds.set()
        assert await doctor.diagnose(None, None)

    responds = threading.Event()
    monkeypatch.setattr(examination, "examine", lambda _: responds.wait(60))
    links = SimpleNamespace(get=lambda *_: SimpleNamespace(cgroups=None))
    doctor = diagnostics.NodeDiagnostics(Config(), tmp_path, links, list, None, lambda: None)
    asyncio.run(scenario())
