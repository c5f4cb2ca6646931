"""Run those of aiokafka's own tests that need a broker against a node: `scripts/kafka-tests`."""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.integration.kafka.broker import listening

# The other files need no broker, or need transactions, Kerberos and ACLs.
SUBJECTS = ("admin", "client", "conn", "consumer", "coordinator", "pep492", "producer", "sender")
# Two tests assume their surroundings: an outside address that fails, and a broker with the id 0.
ADAPTED = {
    "tests/test_client.py": ("0.42.42.42", "127.0.0.1"),
    "tests/test_sender.py": (".do(node_id=0)", ".do(sender.client.get_random_node())"),
}


def run(checkout: Path, place: Path, options: list[str]) -> int:
    """Run a copy of the suite, with our fixtures instead of those that start Kafka."""
    for folder in ("aiokafka", "tests"):
        shutil.copytree(checkout / folder, place / folder)
    shutil.copy(Path(__file__).with_name("aiokafka_fixtures.py"), place / "tests" / "conftest.py")
    for name, (theirs, ours) in ADAPTED.items():
        (place / name).write_text((place / name).read_text().replace(theirs, ours))
    files = [f"tests/test_{subject}.py" for subject in SUBJECTS]
    os.environ["JOBD_CFG_AUTH__ENABLED"] = "false"  # the suite's clients don't log in
    with listening(place / "data", auto_create_partitions="2") as broker:
        command = [sys.executable, "-m", "pytest", "-q", "-ra", *files, *options]
        settings = {"PYTHONPATH": "", "AIOKAFKA_NO_EXTENSIONS": "1", "KAFKA_PORT": str(broker.port)}
        done = subprocess.run(command, cwd=place, env=os.environ | settings, check=False)
        assert "Traceback" not in broker.node.log(), broker.node.log()
    return done.returncode


def main() -> int:
    parser = argparse.ArgumentParser("scripts/kafka-tests", description=__doc__)
    parser.add_argument("checkout", type=Path, help="a checkout of aio-libs/aiokafka")
    parser.add_argument("options", nargs=argparse.REMAINDER, help="options for pytest")
    arguments = parser.parse_args()
    if not (arguments.checkout / "aiokafka" / "client.py").exists():
        parser.error(f"{arguments.checkout} is not a checkout of aio-libs/aiokafka")
    with tempfile.TemporaryDirectory() as place:
        return run(arguments.checkout, Path(place), arguments.options)


if __name__ == "__main__":
    sys.exit(main())
