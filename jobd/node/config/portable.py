"""Decide which settings a restored node inherits from its predecessor.

Every key is in exactly one of the three groups. The portable values are copied to every node with
the state, without encryption, so no portable key may hold a secret.
"""

from __future__ import annotations

from typing import Final

INHERITED: Final = "inherited.yaml"  # in the data directory of a restored node

# These express the owner's decisions, and work on any machine.
PORTABLE: Final = (
    "execution.container.allow_builds",
    "execution.container.allowed_images",
    "execution.container.engine_socket",
    "execution.container.host_network",
    "execution.container.new_privileges",
    "execution.download_networks",
    "execution.isolate",
    "execution.js.egress",
    "execution.js.memory",
    "execution.js.timeout",
    "execution.s3.access_key_secret",
    "execution.s3.endpoint",
    "execution.s3.region",
    "execution.s3.secret_key_secret",
    "hooks.allowed_networks",
    "http.allowed_hosts",
    "log.format",
    "log.level",
    "node.copy_artifacts_up_to",
    "node.labels",
    "node.name",
    "storage.failed_folders.keep",
    "storage.files.max_percent",
    "storage.history.parquet",
    "storage.history.retention",
    "storage.logs.max_size",
    "storage.outputs.max_size",
    "streams.kafka.auto_create_partitions",
)

# These may hold secrets, or depend on files, programs or hardware. A restore names those that the
# predecessor had changed, because the owner may miss them.
NAMED: Final = (
    "cluster.durable_decisions",
    "cluster.failure_timeout_ms",
    "cluster.heartbeat_interval_ms",
    "execution.container.devices",
    "execution.container.docker_host",
    "execution.container.engine",
    "execution.container.volume_roots",
    "execution.gpu.foreign",
    "execution.gpu.foreign_after",
    "execution.gpu.foreign_load_percent",
    "execution.gpu.foreign_memory_percent",
    "execution.gpu.headroom",
    "execution.gpu.ignored_programs",
    "execution.gpu.injection",
    "execution.inherit_env",
    "execution.js.workers",
    "execution.pools",
    "http.advertise",
    "http.tls.acme",
    "http.tls.cert",
    "http.tls.key",
    "http.trusted_proxies",
    "node.remote_upgrades",
    "node.slots",
    "storage.min_free",
    "streams.kafka.advertise",
    "streams.kafka.bind",
    "telemetry.otlp_endpoint",
)

# Every installation chooses these for itself.
LOCAL: Final = (
    "auth.enabled",
    "cluster.advertise",
    "cluster.bind",
    "cluster.bootstrap_peers",
    "cluster.enabled",
    "cluster.keys",
    "cluster.quorum_size",
    "cluster.role",
    "http.bind",
    "http.local",
    "http.public",
    "node.data",
    "node.keep_awake",
    "node.wait_when_away",
    "storage.engine",
    "telemetry.metrics",
)
