"""confluent-kafka, aiokafka, KafkaJS and kcat work with the address and the credentials alone."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from jobd.dev.free_port import free_port
from tests.docs.pages import Block
from tests.docs.session import environment, run, sessions
from tests.integration.kafka import environments
from tests.integration.kafka.broker import Wire, listening
from tests.integration.kafka.client_output import output
from tests.integration.node_process import Refused, until
from tests.support.parts import need

pytestmark = pytest.mark.timeout(300)
GUIDES = Path(__file__).parents[3] / "docs" / "guides"
CODECS = ["gzip", "lz4", "snappy", "zstd"]


@pytest.fixture(scope="module")
def python(tmp_path_factory):
    return environments.python_clients(tmp_path_factory.mktemp("python"))


@pytest.fixture
def kcat():
    need("kafka", shutil.which("kcat") is not None, "apt-get install kcat")


def said(*command):
    return [json.loads(line) for line in output(*command).splitlines()]


def blocks(guide, language):
    return re.findall(rf"^```{language}\n(.*?)^```$", (GUIDES / guide).read_text(), re.M | re.S)


def test_confluent_kafka(broker, python):
    facts = said(*python, "confluent_round_trip", broker.address, broker.token, "confluent")
    assert facts == [["60000"], CODECS, [2], ["TRANSACTIONAL_ID_AUTHORIZATION_FAILED"]]
    assert broker.group("confluent", "confluent")["lag_records"] == 0


@pytest.mark.thorough
def test_aiokafka(broker, python, topic):
    assert said(*python, "aiokafka_round_trip", broker.address, broker.token, topic) == [CODECS]
    assert broker.group(topic, topic)["lag_records"] == 0


@pytest.mark.thorough
def test_kafkajs(broker, tmp_path):
    program = environments.kafkajs(tmp_path)
    assert output(*program, broker.address, broker.token, "js") == "00 01 02 10 11 12\n"
    assert broker.group("js", "js")["lag_records"] == 0


def test_the_guide_runs_and_its_record_from_kcat_starts_a_job(broker, kcat, tmp_path):
    setup, produce = blocks("kafka.md", "console")
    (tmp_path / "processor.js").write_text(blocks("stream-jobs.md", "js")[0])
    (tmp_path / "read.py").write_text(
        blocks("kafka.md", "python")[0].replace("127.0.0.1:9092", broker.address)
    )
    (session,) = sessions(
        [
            Block(0, "console", setup),
            Block(0, "run", blocks("stream-jobs.md", "bash")[0].strip()),
            Block(0, "console", produce.replace("127.0.0.1:9092", broker.address)),
            Block(0, "console", '$ python read.py\n{"orderId": 7}\n'),
        ]
    )
    variables = environment(tmp_path) | {"JOBD_DATA": str(broker.node.data)}
    assert run(session, tmp_path, variables) == ""
    (job,) = until(lambda: broker.node.call("GET", "/jobs?name=order-processor")["items"])
    assert broker.node.ended(job["id"])["state"] == "succeeded"
    assert "Processing: 7 @ " in broker.node.logs(job["id"])[0]["text"]


def test_beyond_loopback_a_client_needs_tls_and_a_token(kcat, tmp_path):
    port = free_port()
    settings = {"bind": f"0.0.0.0:{port}", "advertise": f"localhost:{port}"}
    with listening(tmp_path / "data", **settings) as broker:

        def authority():
            try:
                return broker.node.call("GET", "/cluster/ca")["certificate"]
            except Refused:
                return None

        (tmp_path / "ca.pem").write_text(until(authority))
        topic = broker.new_topic()
        tls = ["kcat", "-b", f"localhost:{port}", "-m", "60", "-t", topic]
        tls += [
            f"-Xssl.ca.location={tmp_path}/ca.pem",
            "-Xssl.endpoint.identification.algorithm=https",
        ]
        login = ["-Xsecurity.protocol=SASL_SSL", "-Xsasl.mechanism=PLAIN", "-Xsasl.username=me"]
        login.append(f"-Xsasl.password={broker.token}")
        until(lambda: subprocess.run([*tls, *login, "-L"], capture_output=True).returncode == 0)
        output(*tls, *login, "-P", "-z", "lz4", input="secret\n")
        assert output(*tls, *login, "-C", "-e") == "secret\n"

        subprocess.run([*tls, "-Xsecurity.protocol=SSL", "-L", "-m", "1"], capture_output=True)
        until(lambda: "the client has not logged in" in broker.node.log())
        with Wire(port) as plain, pytest.raises(AssertionError, match="closed the connection"):
            plain.log_in(broker.token)
