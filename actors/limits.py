"""All of JobD's limits. Each name gives the unit.

The comment above a limit says what is limited and what happens at the limit. Users read those
comments in `docs/reference/limits.md`, which is generated from this file.
"""

from __future__ import annotations

from typing import Final

# -- actors
# Messages in an actor's mailbox. A further ask fails with MailboxFull, and a further tell becomes a
# dead letter.
MAILBOX_MESSAGES: Final = 1_000
# Messages that an actor handles before it yields to other actors.
MESSAGES_PER_TURN: Final = 64
# Undeliverable messages that are kept. The oldest is dropped, but still counted.
DEAD_LETTERS_KEPT: Final = 1_000
# How often a message may crash its actor before it becomes a dead letter.
CRASHES_PER_MESSAGE: Final = 3
# Restarts of an actor within RESTART_WINDOW_S. After that, its supervisor escalates.
RESTARTS_IN_WINDOW: Final = 5
# The period over which RESTARTS_IN_WINDOW is counted.
RESTART_WINDOW_S: Final = 30
# Requests of each process that are remembered. A repeat of an older request is rejected.
DEDUP_IDS_PER_PEER: Final = 10_000
# The size of a frame between processes. A call or a response may take half of it, not counting its
# large byte strings. A larger one is rejected with TooLarge.
ENVELOPE_BYTES: Final = 4 * 1024 * 1024
# The nesting depth of a value in a message. A deeper value is rejected.
ENVELOPE_DEPTH: Final = 32
# Pending requests to another process. Further requests fail with Busy.
ASKS_PER_PEER: Final = 4_096
# Messages that a process hasn't read yet. Beyond that, the process counts as lost.
OUTBOX_ENVELOPES: Final = 100_000
# Data that a process hasn't read yet. Beyond that, relaying to it fails with Busy.
OUTBOX_BYTES: Final = 64 * 1024 * 1024
# Data that another node hasn't read yet. Further tells to it are dropped.
NODE_OUTBOX_BYTES: Final = 16 * 1024 * 1024
# Messages in one frame. A frame with more is rejected.
ENVELOPES_PER_FRAME: Final = 16_384
# The size of a frame before the handshake. A larger frame is rejected.
HELLO_BYTES: Final = 4 * 1024
# The time to complete a handshake, after which the connection is closed.
HELLO_S: Final = 5
# Unfinished handshakes from one address. Further connections are closed.
UNGREETED_PER_ADDRESS: Final = 256
# Connections to the cluster port. Further connections are closed.
CONNECTIONS: Final = 4_096
# Client processes that are connected to a node. Further clients are rejected with Busy.
CLIENTS: Final = 1_000
# Responses that are cached for each process. A repeat of an older request is rejected.
DEDUP_ANSWER_BYTES: Final = 4 * 1024 * 1024
# How long all cached responses for a process stay after it has disconnected.
DEDUP_LOST_S: Final = 15
# Responses that stay cached after DEDUP_LOST_S. A repeat of an older request is rejected.
DEDUP_LOST_IDS: Final = 64
# A larger byte string in a call travels in a frame of its own.
BLOB_FROM_BYTES: Final = 64 * 1024
# The size of a byte string in a call or a response. A larger one is rejected with TooLarge.
BLOB_BYTES: Final = 8 * 1024 * 1024
# Large byte strings in one message. More are rejected with TooLarge.
BLOBS_PER_MESSAGE: Final = 16
# The arguments of a call to your actor, or its result. A larger value is rejected with TooLarge.
ACTOR_VALUE_BYTES: Final = 1024 * 1024 * 1024 + 64 * 1024
# The arguments of a process's unfinished calls to actors. Beyond that, `.remote()` waits.
ACTOR_QUEUE_BYTES: Final = 256 * 1024 * 1024
# How long an actor that is a job outlives its connection to its owner, unless it is detached.
ACTOR_OWNER_AWAY_S: Final = 120
# An idle actor gets a warning once other work has waited this long for its GPU.
ACTOR_GPU_WAIT_S: Final = 600
# The actors that a node runs for each of its slots, if it has `WAITING_CALL_BYTES` for each.
# Further actors wait.
ACTORS_PER_SLOT: Final = 16
# Actors that another process may watch. A further watch is rejected with Busy.
WATCHES_PER_PEER: Final = 10_000
# Open streams to another process. Further streams fail with Busy.
STREAMS_PER_PEER: Final = 256
# Pairs of processes whose calls pass over one link. A call between a further pair fails with Busy.
CONTACTS_PER_PEER: Final = 10_000
# Searches of a node for user actors on other nodes. A further search fails with Busy.
SEARCHES: Final = 1_000
# The time for which such a search waits, after which it skips the nodes that haven't responded.
SEARCH_S: Final = 2
# Named user actors. A further name is rejected with Busy.
NAMES: Final = 100_000
# Named user actors of one process. A further name is rejected with Busy.
NAMES_PER_PROCESS: Final = 10_000
# Items by which a stream's producer may be ahead of its reader before it waits.
STREAM_ITEMS: Final = 64
# Unread data in a stream. The producer may send one more item, and then waits.
STREAM_BYTES: Final = 1024 * 1024
# The interval between pings on a link between processes.
HEARTBEAT_S: Final = 1
# Stopped actors whose reason for stopping is kept. Older reasons are forgotten.
ENDED_ACTORS_KEPT: Final = 1_000
# A process that is silent for longer counts as lost.
PEER_TIMEOUT_S: Final = 5
# An actor step that takes longer is logged, usually with its stack.
TURN_WARN_MS: Final = 50
# The default time to wait for a response, after which the caller gets AskTimeout.
ASK_TIMEOUT_S: Final = 30

# -- the store
# The length of a key in the store. A longer key is rejected with InvalidInput.
KEY_BYTES: Final = 512
# The size of a value in the store. A larger value is rejected with TooLarge.
VALUE_BYTES: Final = 64 * 1024
# The header that names the folder from which work is sent. A client leaves out a longer header, and
# a node rejects it with InvalidInput.
ORIGIN_BYTES: Final = 2048
# The size of a job spec without its input. A larger spec is rejected with TooLarge (413).
SPEC_BYTES: Final = 48 * 1024
# The module of a submitted Python function, as JSON. It doesn't count toward SPEC_BYTES. The
# library sends a larger module as a file.
CODE_BYTES: Final = 96 * 1024
# The specs that a node keeps parsed. Beyond that, it forgets the spec that was unused for longest.
KNOWN_SPECS: Final = 128
# The size of a job's input. A larger input is rejected with TooLarge (413).
CONTENT_BYTES: Final = 1024 * 1024
# All large inputs, outputs and modules in the store. Beyond that, requests get Busy (429) and
# events wait.
CONTENTS_BYTES: Final = 512 * 1024 * 1024
# The space beyond CONTENTS_BYTES that active pipeline runs may use before they fail.
CONTENTS_RESERVE_BYTES: Final = 128 * 1024 * 1024
# Stored JavaScript modules. A further module is rejected with Busy (429).
MODULES: Final = 1_000
# Deployed apps. A further app is rejected with Busy (429).
APPS: Final = 1_000
# The functions of a deployed app. A deploy with more is rejected with InvalidInput (400).
APP_FUNCTIONS: Final = 1_000
# Calls whose file a node is receiving in the same request. A further call gets Busy (429).
CALL_UPLOADS: Final = 64
# The versions that an app keeps, including the current one. A deploy deletes the oldest.
APP_VERSIONS: Final = 5
# The time for one check of a new version, with its installation. A longer check fails the deploy.
APP_CHECK_S: Final = 2 * 3600
# The modules that a deploy compares between its environments, to warn of imports that all of them
# lack. With more, a warning may be wrong or missing. The imports that fail a check have no limit.
APP_CHECK_IMPORTS: Final = 200
# The compressed settings that a deployed app's jobs carry for their children, and less with over 64
# functions. With more, a deploy warns, and children may get the settings in the code instead.
APP_SETTINGS_BYTES: Final = 8 * 1024
# The unfinished calls of a narrow token. A further call is rejected with Busy (429).
CALLS_PER_NARROW_TOKEN: Final = 10_000
# What a narrow token has uploaded to one node for calls that haven't finished. A further upload is
# rejected with Busy (429), or with TooLarge (413) if it exceeds the limit on its own.
NARROW_UPLOAD_BYTES: Final = 4 * 1024**3
# The files in those uploads. More are rejected in the same way.
NARROW_UPLOAD_FILES: Final = 5_000
# How long a narrow token's upload waits for its call. Then it stops counting, and a call that names
# it is rejected with NotFound (404).
NARROW_UPLOAD_S: Final = 600
# A larger input or output is split over several keys.
CONTENT_CHUNK_BYTES: Final = 48 * 1024
# Operations in one transaction. More are rejected with TooLarge.
TXN_OPS: Final = 512
# The size of a transaction. A larger transaction is rejected with TooLarge.
TXN_BYTES: Final = 1024 * 1024
# The size of a batch of transactions. Further transactions wait for the next batch.
BATCH_BYTES: Final = 1024 * 1024
# Writes that are waiting to be committed. Further writes are rejected with Busy (429).
PENDING_TXNS: Final = 16_384
# Executed commands that are kept for lagging nodes. A node that lags further gets a snapshot.
RETAINED_BYTES: Final = 64 * 1024 * 1024
# The same as RETAINED_BYTES, for a lagging node that is responding.
RETAINED_LIVE_BYTES: Final = 256 * 1024 * 1024
# The part of a snapshot that is sent at once.
SNAPSHOT_PAGE_BYTES: Final = 1024 * 1024
# The sender deletes a snapshot that no node has read for this long.
SNAPSHOT_KEEP_S: Final = 60
# A node that lags by this long, plus one heartbeat interval, is not ready.
BEHIND_S: Final = 2
# Commits in the change feed. An actor that falls further behind scans the state again.
FEED_COMMITS: Final = 65_536
# Changes that an actor reads from the change feed in one step.
FEED_TAKE: Final = 4_096
# Older events leave the memory. Commits leave the change feed after up to twice this time.
RECENT_AGE_S: Final = 14 * 24 * 3600
# How long a write waits for a new cluster to set its schema version before it fails.
LEVEL_WAIT_S: Final = 10
# How often a request is retried after a conflict before it fails with Busy.
RULES_RETRIES: Final = 8

# -- the log on disk
# The size of a log segment, after which a new segment is started.
SEGMENT_BYTES: Final = 16 * 1024 * 1024
# The size of a log record. A larger record is rejected, but no batch gets that large.
RECORD_BYTES: Final = 2 * TXN_BYTES + 64 * 1024
# The size of the event log. The oldest segment is then deleted, and its readers get a gap.
EVENT_LOG_BYTES: Final = 1024 * 1024 * 1024
# Older segments of the event log are deleted.
EVENT_LOG_AGE_S: Final = 24 * 3600

# -- jobs
# How long background processes may outlive a job's first process before they get the kill signal.
LEFT_RUNNING_S: Final = 5
# Shells (`jobctl job exec` and `run --interactive`) for each job type on a node. More are refused.
SHELLS: Final = 64
# A shell's data that may be on its way in each direction. A client that sends more is disconnected.
SHELL_WINDOW_BYTES: Final = 1024 * 1024
# The length of a shell's command line, encoded as in a URL. Pipe a longer script to `sh` instead.
SHELL_COMMAND_BYTES: Final = 7_500
# An interactive job that has had no shell for this long is killed.
SHELL_WAIT_S: Final = 60
# An image pull that makes no progress for this long fails.
PULL_SILENT_S: Final = 600
# A responsive engine gets this long to create a container and fill its volumes, or to list changes.
# Then the engine counts as unavailable.
CONTAINER_CREATION_S: Final = 1800
# A job waits this long for a registry to say whether it has a newer `latest`.
TAG_CHECK_S: Final = 2
# Unchanged work that nobody has started by hand asks the registry at most this often.
TAG_CHECK_EVERY_S: Final = 3600
# containerd reports no progress, so an image pull that takes this long fails.
CRI_PULL_S: Final = 2 * 3600
# A container's output on containerd that JobD hasn't read yet. Older lines are skipped.
CRI_UNREAD_BYTES: Final = 256 * 1024 * 1024
# Entries directly in the absolute targets of `files`, on containerd. With more, the job fails.
CRI_FILE_MOUNTS: Final = 256
# How long jobs keep running after their data directory is removed, unless a node starts there.
ABANDONED_S: Final = 600
# How long a worker must be without any of its voters before it follows a restored cluster.
ADOPTION_SILENCE_S: Final = 10
# A larger output is stored as a file.
INLINE_OUTPUT_BYTES: Final = 48 * 1024
# The size of a job's output. A larger output fails the attempt with the reason `output`.
OUTPUT_BYTES: Final = 64 * 1024 * 1024
# The nesting depth of an output. A deeper output fails the attempt with the reason `output`.
OUTPUT_DEPTH: Final = 512
# The size of an output that has an `output_schema`. A larger output fails the check, unless the
# schema is a return annotation.
SCHEMA_OUTPUT_BYTES: Final = 1024 * 1024
# Tasks in one job. More are rejected with InvalidSpec.
TASKS: Final = 10_000
# Tasks that one transaction creates. The next transaction creates more.
MEMBERS_PER_TXN: Final = 256
# Cron expressions in one schedule. More are rejected with InvalidSpec.
CRON_EXPRESSIONS: Final = 32
# A longer `detail` loses its middle.
DETAIL_BYTES: Final = 512
# The `notices` of a job, a run or a broadcast. Further notices are left out, ignored notices first.
NOTICES: Final = 16
# The tasks, steps or nodes that one notice names. It only counts the others.
NOTICE_PLACES: Final = 3
# Attempts that a job or a task lists. Older attempts appear only in the events.
ATTEMPT_SUMMARIES: Final = 8
# Notices that a job supervisor reports about one attempt. Further notices appear only in its log.
ATTEMPT_NOTICES: Final = 8
# How many of those may have the same code. Further notices with that code appear only in the log.
ATTEMPT_NOTICES_PER_CODE: Final = 3
# How often a job is requeued after losing its node. A further loss counts as a failure.
REQUEUES: Final = 3
# The longest grace period that a job gets while its machine shuts down.
SHUTDOWN_GRACE_S: Final = 60
# How often in a row a job is handed over again after its pool has lost it before its start. A
# further loss counts as the loss of a node.
UNSTARTED_REQUEUES: Final = 7
# How long a finished job or run is recent. After that, it stays in the store only within
# KEPT_BYTES.
TERMINAL_KEEP_S: Final = 3600
# Recent finished jobs. Beyond that, the oldest count against KEPT_BYTES early.
TERMINAL_KEEP_JOBS: Final = 20_000
# How long finished jobs and runs can be run again, unless `jobctl cluster retention` changes it.
FINISHED_KEEP_S: Final = 14 * 24 * 3600
# The default budget for finished jobs and runs that are no longer recent. Beyond it, some of them
# leave the store early.
KEPT_BYTES: Final = 64 * 1024 * 1024
# The largest budget that you can set. A larger one is rejected with InvalidInput.
KEPT_MOST_BYTES: Final = 256 * 1024 * 1024
# The most runs that fit in that budget, including sub-runs.
KEPT_RUNS: Final = 2_500
# How long the store remembers that the jobs of an hour have left it, so that no id is used twice.
CLOSED_HOURS_KEEP_S: Final = 30 * 24 * 3600
# The total size of a command's arguments. More is rejected with InvalidSpec. The arguments are part
# of the spec, so SPEC_BYTES is the lower limit.
ARGV_BYTES: Final = 128 * 1024
# The total size of the secrets in a job's environment. With more, the attempt fails. Other
# variables are part of the spec, so SPEC_BYTES is their limit.
ENV_BYTES: Final = 128 * 1024
# Scheduled runs in one backfill. More are rejected with InvalidInput.
BACKFILL_FIRES: Final = 1_000
# The input of a backfill, as JSON. A larger input is rejected with TooLarge.
BACKFILL_INPUT_BYTES: Final = 2 * 1024
# Schedules in a cluster. A further schedule is rejected with Busy (429).
SCHEDULES: Final = 20_000
# Active backfills of one schedule. More are rejected with Busy (429).
SCHEDULE_BACKFILLS: Final = 8
# A scheduled run that is later than this is overdue, and `catchup` applies to it.
SCHEDULE_ON_TIME_S: Final = 60
# Waiting runs of one schedule. Further runs are skipped.
SCHEDULE_QUEUE: Final = 256
# Recent runs that a schedule lists. Older runs appear only in the events.
SCHEDULE_RECENT: Final = 16
# The size of a spec as you send it. A larger spec is rejected with TooLarge (413).
SPEC_FILE_BYTES: Final = 2 * CONTENT_BYTES
# The files and folders that `jobctl apply`, `diff`, `plan` and `validate` search for specs, in
# subfolders that are neither hidden nor ignored. With more, `-R` fails before any change. Without
# `-R`, you get a warning, and `--prune` fails instead of deleting anything.
SPEC_SEARCH_ENTRIES: Final = 100_000
# The total size of the YAML and JSON files among them. More fails or warns in the same way.
SPEC_SEARCH_BYTES: Final = 32 * 1024 * 1024
# Values in a spec, including its input. More are rejected with TooLarge (413).
SPEC_VALUES: Final = 128 * 1024
# The size that YAML aliases, or a pipeline's `defaults`, add to a spec. Each key and each value
# counts as its text plus 16 bytes. More is rejected with InvalidSpec.
SPEC_REPEATED_BYTES: Final = 1024 * 1024
# The checks that fit into the timeout of a job's `poll`. More are rejected with InvalidSpec.
POLL_CHECKS: Final = 5_000
# The nesting depth of a spec. A deeper spec is rejected with InvalidSpec.
SPEC_DEPTH: Final = 32
# The size of a page of events. A full page ends early and says where to continue.
EVENT_PAGE_BYTES: Final = 4 * 1024 * 1024
# Events that are kept in memory. Older events are read from the disk.
EVENTS_RECENT_BYTES: Final = 32 * 1024 * 1024
# The nesting depth of an event's data. Deeper data is rejected with InvalidInput.
EVENT_DEPTH: Final = 32
# The validation of a spec stops after this many problems.
SPEC_PROBLEMS: Final = 100
# Steps to check a value against its schema, plus one for each byte of the request. A longer check
# fails with InvalidSpec.
CHECK_STEPS: Final = 250_000
# Large requests that are waiting to be validated. More get Busy (429).
CHECKS_WAITING: Final = 64
# The longest duration, ten years. A longer duration is rejected with InvalidSpec.
DURATION_MS: Final = 10 * 365 * 24 * 3600 * 1000
# Overdue runs that a schedule starts. Older runs are missed.
CATCHUP_RUNS: Final = 256
# Links in the chain of causes behind a job or a run. A longer chain is rejected as a loop.
CAUSE_DEPTH: Final = 16
# Links that `jobctl why` follows back. Earlier links are shown as no longer stored.
CAUSE_LINKS: Final = 100
# Triggers in a cluster. A further trigger is rejected with Busy (429).
TRIGGERS: Final = 1_000
# Steps to check an event against an input schema. After that, its job or run is rejected.
EVENT_STEPS: Final = 50_000
# Paths in one filter. More are rejected with InvalidSpec.
EVENT_FILTERS: Final = 16
# How long a trigger waits for missing events before it reports a gap.
EVENT_GAP_WAIT_S: Final = 600
# How often a chain of causes may pass through one trigger or hook before it counts as a loop.
CAUSE_REPEATS: Final = 3
# Concurrency keys of one job. More are rejected with InvalidSpec.
CONCURRENCY_KEYS: Final = 8
# The `max` of a rate limit. A larger value is rejected with InvalidSpec.
RATE_STARTS: Final = 1000
# Starts that all rate limits together still count. Beyond that, a new job with a rate limit gets
# Busy (429).
RATE_PERMITS: Final = 200_000
# Idempotency keys of one token, of one webhook, or of all specs together. More get Busy (429).
# Keys that a node or a client has generated may exceed this by half.
IDEMPOTENCY_KEYS_PER_TOKEN: Final = 200_000
# Idempotency keys of all specs, for a job that a trigger or a schedule starts. Beyond that, events
# wait, webhooks get Busy (429), and scheduled runs are skipped.
TRIGGERED_IDEMPOTENCY_KEYS: Final = 1_000_000
# The size of a secret. A larger secret is rejected with TooLarge (413).
SECRET_BYTES: Final = 16 * 1024
# Unused join tokens. A further token is rejected with Busy (429).
JOIN_TOKENS: Final = 100
# Unused invites for people. A further invite is rejected with Busy (429).
INVITES: Final = 100
# The direct and indirect creators that a token records. The later tokens of a longer chain count as
# each other's creators, so a recursive revocation may revoke too many of them, but misses none.
TOKEN_CREATORS: Final = 32
# Node addresses in one invite. Further nodes are left out.
INVITE_ADDRESSES: Final = 3
# The size of a file that contains an invite. The rest of the file is not read.
INVITE_FILE_BYTES: Final = 64 * 1024
# How long a new node tries to reach the nodes in its invite before it exits.
INVITE_JOIN_S: Final = 15
# How long a node's certificate is valid. It is renewed when a third of this time is left.
CERTIFICATE_DAYS: Final = 90
# How long an expired token stays listed, and a revoked token without work can get a successor.
# After that, creating a token deletes it.
EXPIRED_TOKEN_KEEP_S: Final = 30 * 24 * 3600
# The grants of a narrow token. More are rejected with InvalidInput (400).
TOKEN_GRANTS: Final = 32
# Unfinished runs of pipelines and saved jobs that one narrow token has started, not counting
# sub-runs. A further run is rejected with Busy (429).
RUNS_PER_NARROW_TOKEN: Final = 100
# Login links and sessions of one token. A new link replaces whichever would expire first.
LOGINS_PER_TOKEN: Final = 100
# An older login link is rejected (401).
LOGIN_LINK_S: Final = 900
# The size of a request to log in. A larger request is rejected with TooLarge (413).
LOGIN_BODY_BYTES: Final = 1024
# A browser session that is unused for this long expires.
SESSION_IDLE_S: Final = 7 * 86_400
# Identity providers for single sign-on. A further provider is rejected with Busy (429).
SSO_PROVIDERS: Final = 16
# The size of a provider with its rules, or of a request to sign in. A larger request is rejected
# with TooLarge (413).
SSO_BODY_BYTES: Final = 32 * 1024
# Tokens from single sign-on. A further sign-in replaces the oldest expired token, or is rejected
# with Busy (429) if all are valid. Expired tokens that work still needs are kept beyond this limit.
SSO_TOKENS: Final = 2_000
# The same limit for one person, or for one subject of a CI system.
SSO_TOKENS_PER_NAME: Final = 300
# A sign-in that a person started longer ago is rejected (401).
SSO_SIGN_IN_S: Final = 900
# An ID token that is further outside of its validity period is rejected (401).
SSO_CLOCK_SKEW_S: Final = 60
# A slower request to an identity provider fails the sign-in with Unavailable (503).
SSO_REQUEST_S: Final = 8
# A larger response from an identity provider fails the sign-in with Unavailable (503).
SSO_RESPONSE_BYTES: Final = 256 * 1024
# A longer error of a provider, or a longer list of rejected claims, is cut in the node's log.
SSO_LOGGED_CHARS: Final = 3_000
# Sign-ins that wait for one provider on a node. A further sign-in is rejected with Busy (429).
SSO_WAITING: Final = 64
# Sign-ins from one address that use a provider at once. A further sign-in waits for up to
# SSO_REQUEST_S, and is then rejected with Busy (429).
SSO_PER_ADDRESS: Final = 2
# How long a node trusts a provider's keys. The next sign-in then fetches them again.
SSO_CACHE_S: Final = 600
# The least time between two fetches of a provider's keys, after an unknown key or a failure.
SSO_REFETCH_S: Final = 10
# Client keys in a cluster. A further key is rejected with Busy (429).
CLIENT_KEYS: Final = 1_000
# Secrets in a cluster. A further secret is rejected with Busy (429).
SECRETS: Final = 1_000
# How long an attempt waits for the key that decrypts its secrets before it fails with the reason
# `spawn`.
SECRETS_WAIT_S: Final = 60.0
# Keys in the key-value store. A further key is rejected with Busy (429).
KV_KEYS: Final = 100_000
# How long an idempotency key is remembered. After that, you can use it again.
IDEMPOTENCY_TTL_S: Final = 24 * 3600
# How long an idempotency key that the node generated is remembered, unless it created a job.
MINTED_KEY_TTL_S: Final = 60
# How long a key that a client generated is remembered, if its token has already used half of
# IDEMPOTENCY_KEYS_PER_TOKEN.
CROWDED_KEY_TTL_S: Final = 600

# -- Python jobs
# Dependencies of one job. More are rejected with InvalidSpec.
PYTHON_DEPENDENCIES: Final = 1_500
# A longer installation fails its attempts with the reason `install`.
PYTHON_INSTALL_S: Final = 3600
# The next installation deletes environments that have been unused for this long.
PYTHON_ENVIRONMENT_KEEP_S: Final = 30 * 24 * 3600
# Environments and downloads of one user on a node. The next installation deletes the least recently
# used environments, but none that is running a job or was used within the last hour.
PYTHON_ENVIRONMENTS_BYTES: Final = 20 * 2**30
# On a large disk, the environments of one user may take this share instead.
PYTHON_ENVIRONMENTS_DISK_PERCENT: Final = 10
# An array or another binary value of a Python function. A larger value travels as a file.
INLINE_VALUE_BYTES: Final = 16 * 1024
# Children, steps and sleeps of a durable function. A further call fails its job.
DURABLE_CALLS: Final = 1_000
# The result of a `jobd.step`, as JSON. A step with a larger result raises TooLarge.
STEP_RESULT_BYTES: Final = 56 * 1024
# Datasets and secrets of a durable function's descendants. With more, its result isn't cached.
CHILD_INPUTS: Final = 100
# A job supervisor that has had no attempts for this long exits a minute later, unless it runs
# commands or a pool. The next job starts it again.
SUPERVISOR_IDLE_S: Final = 600
# Idle fork servers for each job type on a node. The least recently used is stopped.
FORK_SERVERS: Final = 8
# A fork server that has had no attempts for this long is stopped.
FORK_SERVER_IDLE_S: Final = 300
# A fork server that keeps attempts waiting for this long is replaced.
FORK_SERVER_SILENT_S: Final = 120
# Idle reused workers on a node. The worker with the least idle time left exits.
REUSED_WORKERS: Final = 32
# A reused worker that has had no call for this long exits, unless its function sets `idle`. In
# that case, it gives way to any job from then on.
REUSED_WORKER_IDLE_S: Final = 300
# A reused worker exits after this many calls.
REUSED_WORKER_CALLS: Final = 10_000
# Idle workers exit when a smaller share of the memory is available.
REUSED_WORKER_FREE_PERCENT: Final = 10
# An idle worker that takes longer to exit is killed.
REUSED_WORKER_EXIT_S: Final = 5
# How long a call waits for a new GPU worker's first call, before it starts another worker.
GPU_WORKER_WARM_UP_S: Final = 30
# How long an idle worker keeps its GPU from jobs that a new call would overtake in the queue.
GPU_WORKER_YIELD_S: Final = 10
# Python jobs that wait for calls, for each slot of a node. Further calls of their functions stay in
# the queue. With four times as many, all Python jobs do, unless a running job waits for them.
WAITING_CALLS: Final = 4
# The memory that a node needs for each of these jobs. A smaller node takes fewer, but at least one
# for each slot.
WAITING_CALL_BYTES: Final = 256 * 2**20
# How far one chain of calls may go beyond `WAITING_CALLS`. The wait for a deeper call fails.
NESTED_CALLS: Final = 12
# A job that asks for the state of its own call again within this time counts as waiting for it.
POLL_GAP_S: Final = 300
# Functions that have blocked each other run fewer calls at once, until they have had none for this
# time.
STALL_MEMORY_S: Final = 60
# Items of a function's `map` in one job. The rest go into other jobs.
MAP_GROUP_ITEMS: Final = 10_000
# The size of the items in one job of a `map`. A job always gets at least one item.
MAP_GROUP_BYTES: Final = 200 * 1024
# Unfinished jobs of one `map`. It reads further items as these jobs finish.
MAP_JOBS: Final = 256
# Jobs that the progress of one `map` covers. With more, it covers the first ones and is `partial`.
MAP_VIEW_JOBS: Final = 100_000
# The size of the results of a `map` that wait for an earlier item. With more, it reads no further
# items until that item has finished.
MAP_WAITING_BYTES: Final = 32 * 1024 * 1024

# -- WebAssembly jobs
# The size of a module. A larger module fails its attempt with the reason `module`.
WASM_MODULE_BYTES: Final = 256 * 2**20
# Memory for compiling a module. An attempt that needs more is aborted.
WASM_COMPILER_BYTES: Final = 4 * 2**30
# Time for compiling a module that timeouts do not count. After that, a timeout fails the attempt.
WASM_COMPILE_S: Final = 600
# Memory that Wasmtime may use besides the program's own. An attempt that needs more fails.
WASM_RUNTIME_BYTES: Final = 256 * 2**20
# Elements in one table of a program. The table can't grow further.
WASM_TABLE_ELEMENTS: Final = 10_000_000
# Compiled modules on a node. The least recently used module is deleted.
WASM_CACHE_BYTES: Final = 2**30

# -- pipelines
# Pipelines in a cluster. A further pipeline is rejected with Busy (429).
PIPELINES: Final = 10_000
# Steps in one pipeline, including `finally`. More are rejected with InvalidSpec.
PIPELINE_STEPS: Final = 1_000
# The size of a pipeline's normalized definition. A larger one is rejected with TooLarge.
PIPELINE_BYTES: Final = CONTENT_BYTES
# The length of a `depends` or `if` condition. A longer one is rejected with InvalidSpec.
EXPRESSION_BYTES: Final = 4 * 1024
# The nesting depth of a `depends` or `if` condition. A deeper one is rejected with InvalidSpec.
EXPRESSION_DEPTH: Final = 32
# Items in a step's `map`. With more, the step fails with the reason `map`.
MAP_ITEMS: Final = 10_000
# Pipeline runs in the store, including finished runs. A further run is rejected with Busy (429),
# and a step that would start a sub-run fails.
RUNS: Final = 20_000
# Steps that wait for an event or a webhook at once. A further step fails.
EVENT_WAITS: Final = 1_000
# Earlier runs whose steps a rerun can reuse. A rerun that needs more fails with Conflict.
REUSED_RUNS: Final = 16
# Operations in one transaction of a run. The rest go into the next transaction.
ADVANCE_OPS: Final = 400
# Steps of schema checks in one transaction of a run. A single job may exceed this.
ADVANCE_STEPS: Final = 10_000
# The size of one transaction of a run. A single job may exceed this.
ADVANCE_BYTES: Final = 640 * 1024
# Steps of recent runs. Beyond that, the oldest finished runs count against KEPT_BYTES early.
TERMINAL_KEEP_STEPS: Final = 50_000
# Recent finished runs, including sub-runs. Beyond that, the oldest count against KEPT_BYTES early.
TERMINAL_KEEP_RUNS: Final = 5_000

# -- broadcasts
# Broadcasts, including finished ones. A further broadcast is rejected with Busy (429).
BROADCASTS: Final = 1_000
# Nodes in one broadcast. More are rejected with Conflict, or left out if they join later.
BROADCAST_NODES: Final = 256
# The size of a broadcast's targets and query. More is rejected with TooLarge (413).
BROADCAST_OPTIONS_BYTES: Final = 16 * 1024
# The size of all outputs together, and of the result. With more, the broadcast fails.
BROADCAST_RESULT_BYTES: Final = CONTENT_BYTES
# Conflicting paths that `merge` lists. Further paths are left out.
BROADCAST_CONFLICTS: Final = 100
# How long a SQL reducer may run before the broadcast fails.
BROADCAST_QUERY_S: Final = 10
# How long a reducer may take, including its wait for a slot, before the broadcast fails.
BROADCAST_REDUCE_S: Final = 300
# Finished broadcasts that are kept. The oldest are deleted first.
TERMINAL_KEEP_BROADCASTS: Final = 500

# -- health and alerts
# Work that no node can run is unhealthy after this time.
HEALTH_UNPLACED_S: Final = 30
# Work that waits for a node that is away is unhealthy after this time.
HEALTH_AWAY_S: Final = 24 * 3600
# Saved work that waits for its node is unhealthy after this time, unless that node is asleep.
USUAL_NODE_WAIT_S: Final = 600
# After an upgrade, `status` lists the work that now waits for its node for this long.
NO_FAILOVER_S: Final = 7 * 24 * 3600
# Queued jobs that a scheduler places again in one step, as after a join. The others follow.
PLACED_AGAIN: Final = 128
# A voter is unhealthy once it has been away for this time, and for its `wait_when_away`.
HEALTH_VOTER_AWAY_S: Final = 120
# A schedule stays healthy after an outage if its next run is due within this time.
HEALTH_NEXT_RUN_S: Final = 3600
# An alert reports a broken reference or a wrong clock once it has lasted for this time.
HEALTH_SETUP_S: Final = 60
# How long a past failure needs attention, unless it is retried successfully.
ATTENTION_S: Final = 24 * 3600
# The newest jobs that each check for the list of what needs attention reads. If that leaves out a
# recent failure, the list is marked as partial.
ATTENTION_JOBS: Final = 1_000
# A consumer group needs attention if a member commits none of a partition's records for this time.
UNREAD_S: Final = 300
# The days without a run that a schedule lists, and likewise its failed days. Older days leave the
# list.
SKIPPED_DAYS: Final = 366
# A skipped or failed day is listed for this time after the schedule's recovery.
LISTED_DAYS_S: Final = 7 * 24 * 3600
# Unprocessed records that retention has removed need attention for this time.
LOST_RECORDS_S: Final = 7 * 24 * 3600
# Skipped records need attention until a reset or retention takes them, or for this time.
SKIPPED_RECORDS_S: Final = 30 * 24 * 3600
# The ranges of skipped records that a group lists. Beyond that, ranges are joined, so the share of
# them that has expired is an estimate.
SKIPPED_RANGES: Final = 320
# An app's health is kept for this time after its last failed call.
HEALTH_APP_S: Final = 24 * 3600
# The length of a problem's description. The rest is cut off.
HEALTH_DETAIL_CHARS: Final = 300
# Failed runs of one definition that its health lists, and that a message links to. Older ones are
# only counted.
HEALTH_FAILED_RUNS: Final = 10
# URLs of all alerts together. A further alert is rejected with Busy (429).
ALERT_DESTINATIONS: Final = 16
# The highest `log_lines` of an alert. More are rejected with InvalidSpec.
ALERT_LOG_LINES: Final = 100
# The size of an alert's message, unless its service allows less. Older log lines are left out.
ALERT_BODY_BYTES: Final = 4_000
# Work that breaks this often in quick succession is flapping.
ALERT_FLAP_BREAKS: Final = 3
# How long flapping work must stay healthy before an alert reports its recovery.
ALERT_FLAP_S: Final = 3 * 3600
# Alerts that a node sends at once. Further messages wait.
ALERT_SENDS: Final = 2
# The time for sending an alert's message. Then the attempt fails.
ALERT_SEND_S: Final = 60
# The wait for the response to an alert's message. Then a follow-up is sent.
ALERT_ANSWER_S: Final = 40
# Recipients of one URL that an alert's retry can skip. Further recipients get the message again.
ALERT_RECIPIENTS: Final = 256

# -- hooks and webhooks
# Hooks in a cluster. A further hook is rejected with Busy (429).
HOOKS: Final = 200
# The size of a hook's spec, unless it has `js`. A larger spec is rejected with TooLarge (413).
HOOK_BYTES: Final = 16 * 1024
# Templates in a webhook's body. More are rejected with InvalidSpec.
HOOK_HOLES: Final = 100
# Larger event data is compressed, and stored separately from its delivery.
HOOK_EVENT_BYTES: Final = 16 * 1024
# Pending deliveries of one hook, counting the chunks of their data. Further events wait.
HOOK_PENDING: Final = 256
# Finished deliveries that are kept for each hook. The oldest are deleted.
HOOK_DELIVERIES_KEPT: Final = 100
# Deliveries that a node sends at once. Further deliveries wait.
HOOK_SENDS: Final = 32
# Deliveries of one hook that are sent at once. Further deliveries wait.
HOOK_SENDS_EACH: Final = 4
# The longest `timeout` of a webhook. A longer one is rejected with InvalidSpec.
HOOK_TIMEOUT_MS: Final = 30_000
# Redirects that one delivery follows. A further redirect fails the delivery.
HOOK_REDIRECTS: Final = 3
# The size of a delivery's body. A delivery attempt with a larger body fails.
HOOK_BODY_BYTES: Final = 4 * 1024 * 1024
# The part of a receiver's response that is read.
HOOK_ANSWER_BYTES: Final = 16 * 1024
# API calls that one JavaScript job has in progress. Further calls fail.
ATTEMPT_CALLS: Final = 32
# The total size of the API calls that a job has in progress. Further calls fail.
ATTEMPT_CALL_BYTES: Final = 2 * 1024 * 1024
# Unfinished jobs that JavaScript has submitted, for each token and node. Further submissions wait.
SCRIPT_JOBS: Final = 1_000
# Jobs that JavaScript submits per second, for each token and node. Further submissions wait.
SCRIPT_JOBS_PER_S: Final = 200
# Modules among the `files` of a JavaScript job. With more, the attempt fails.
SCRIPT_FILES: Final = 2_000
# The total size of the modules among a job's `files`. With more, the attempt fails.
SCRIPT_FILES_BYTES: Final = 32 * 2**20
# Waiting jobs that release their slot, for each JavaScript slot. Further jobs keep their slots.
SCRIPT_LOANS: Final = 4
# Additional child jobs that can start while all running jobs are waiting. Further children wait.
SCRIPT_NESTING: Final = 8
# HTTP requests that a node's JavaScript jobs have in progress. Further requests wait.
SCRIPT_REQUESTS: Final = 64
# HTTP requests that each JavaScript job can have in progress even when its node has reached
# `SCRIPT_REQUESTS`. Further requests wait.
SCRIPT_OWN_REQUESTS: Final = 4
# Redirects that one HTTP request follows. A further redirect fails the request.
SCRIPT_REDIRECTS: Final = 20
# The size of a response that isn't streamed. A larger response is an error.
SCRIPT_ANSWER_BYTES: Final = 2 * 1024 * 1024
# Open streamed responses above SCRIPT_ANSWER_BYTES on a node. Further responses fail.
SCRIPT_LARGE_ANSWERS: Final = 256
# Open compression streams of one JavaScript job. Further streams fail.
SCRIPT_COMPRESSIONS: Final = 256
# The default timeout of `jobd.http.fetch`.
SCRIPT_REQUEST_MS: Final = 30_000
# The size of an incoming webhook's body. A larger body is rejected with TooLarge (413).
WEBHOOK_BYTES: Final = CONTENT_BYTES - 64 * 1024
# A webhook whose timestamp differs from the current time by more is rejected (401).
WEBHOOK_WINDOW_S: Final = 300
# The size of a webhook's headers that are passed to its job. The rest are left out.
WEBHOOK_HEADER_BYTES: Final = 4 * 1024
# The longest `wait` of a webhook trigger. A longer one is rejected with InvalidSpec.
WEBHOOK_WAIT_MS: Final = 30_000

# -- topics
# Partitions of all topics together. A topic beyond that is rejected with Busy (429).
PARTITIONS: Final = 4_096
# Partitions of one topic. More are rejected with InvalidInput.
TOPIC_PARTITIONS: Final = 256
# Requests to topics that a node has in progress. More are rejected with Busy (429).
TOPIC_REQUESTS: Final = 16_384
# Records of one partition that are not yet acknowledged. More get Busy (429).
PARTITION_PENDING_BYTES: Final = 8 * 1024 * 1024
# Records on one node that are not yet acknowledged. More get Busy (429).
TOPICS_PENDING_BYTES: Final = 32 * 1024 * 1024
# Reads that are waiting at one partition. More are rejected with Busy (429).
PARTITION_WAITING_READS: Final = 4_096
# Repeated requests that wait for the same batch. Beyond that, the oldest is retried.
TOPIC_REPEATS: Final = 16
# Recent batches of a topic that are checked for repeats. A repeat of an older batch is stored
# again.
TOPIC_IDS: Final = 16_384
# The minimum share of TOPIC_IDS that each partition keeps.
PARTITION_IDS: Final = 1_024
# Partitions on which one node catches up at once. Further partitions wait.
TOPIC_CATCH_UPS: Final = 8
# Damaged ranges that a replica lists. Further ranges are merged into the last.
PARTITION_DAMAGED_RANGES: Final = 64
# The interval between checks for retention and compaction.
TOPIC_UPKEEP_S: Final = 5
# How long compaction keeps a tombstone, which is a record without a value.
TOMBSTONE_KEEP_S: Final = 24 * 3600
# Replicas of each partition. With fewer voters, each voter has one replica.
TOPIC_COPIES: Final = 3
# The size of a batch of records as it is stored. A larger batch is rejected with TooLarge (413).
TOPIC_BATCH_BYTES: Final = 1024 * 1024
# How long a request waits for a partition's owner before it fails (503).
TOPIC_REQUEST_S: Final = 15
# The longest time for which a read waits for a record. It then returns no records.
TOPIC_WAIT_S: Final = 60
# A partition that takes longer to respond is shown as unavailable.
TOPIC_DESCRIBE_S: Final = 1
# Records in one page of JSON. A larger `limit` is rejected.
TOPIC_PAGE_RECORDS: Final = 2_000
# Partitions that the tails on one node follow. Further tails get Busy (429).
TAILED_PARTITIONS: Final = 2_048
# The share of the data directory's file system that topics may use. Further records are rejected.
TOPICS_DISK_PERCENT: Final = 50

# -- the logs of topics on disk
# Records in one batch. More are rejected with TooLarge (413).
TOPIC_BATCH_RECORDS: Final = 10_000
# Headers of all records in one batch. More are rejected with TooLarge.
TOPIC_BATCH_HEADERS: Final = 50_000
# The size of a batch after decompression. A larger batch is rejected with TooLarge (413).
TOPIC_UNPACKED_BYTES: Final = 4 * 1024 * 1024
# The size of each of the journal's two files. When one is full, the other is reused.
TOPIC_JOURNAL_BYTES: Final = 128 * 1024 * 1024
# Space that the journal reserves for changes without records, such as retention.
TOPIC_JOURNAL_SPARE_BYTES: Final = 1024 * 1024
# The size of a segment, after which a new segment is started.
TOPIC_SEGMENT_BYTES: Final = 64 * 1024 * 1024
# Batches in a segment, after which a new segment is started.
TOPIC_SEGMENT_BATCHES: Final = 32_768
# The age of a segment's first batch, after which a new segment is started.
TOPIC_SEGMENT_S: Final = 24 * 3600
# Files that are open for writing, and as many for reading. The least recently used is closed.
TOPIC_OPEN_FILES: Final = 128
# Keys in one compaction pass. The rest wait for the next pass.
TOPIC_COMPACTION_KEYS: Final = 250_000

# -- consumer jobs
# The largest `batch_size`. A larger one is rejected with InvalidSpec.
CONSUMER_BATCH_RECORDS: Final = 10_000
# The size of the records that one job gets. A job always gets at least one record.
CONSUMER_BATCH_BYTES: Final = 1024 * 1024
# The size of a job's records as JSON. With more, the attempt fails with the reason `spawn`.
CONSUMER_INPUT_BYTES: Final = 5 * 512 * 1024
# Jobs that run at once for one partition. A larger `concurrency` is rejected with InvalidSpec.
CONSUMER_CONCURRENCY: Final = 32
# How long the job of a batch stays in the store after it has succeeded.
CONSUMER_KEEP_S: Final = 300

# -- consumer groups
# Consumer groups of all topics together. A further group is rejected with Busy (429).
GROUPS: Final = 10_000
# Stored offsets, of which each group has one for each partition. Further groups get Busy (429).
CURSORS: Final = 100_000
# Members of one group. A further member is rejected with Conflict (409).
GROUP_MEMBERS: Final = 256
# A group of clients that has had no members for this long is deleted.
GROUP_IDLE_S: Final = 30 * 24 * 3600
# The longest lease that a member may ask for. A longer one is rejected with InvalidInput.
MEMBER_TIMEOUT_S: Final = 1_800
# Groups whose lag a node reports. The groups with the least lag are left out.
GROUPS_IN_METRICS: Final = 1_000
# Records that a consumer has fetched but not yet read. It then pauses fetching.
CONSUMER_PREFETCH_BYTES: Final = 8 * 1024 * 1024

# -- the listener for Kafka clients
# Connections that have logged in. A further connection is closed.
KAFKA_CONNECTIONS: Final = 2_000
# Connections that haven't logged in. Beyond that, the address with the most loses its oldest.
KAFKA_STRANGERS: Final = 128
# The time to log in, after which the connection is closed.
KAFKA_LOGIN_S: Final = 10
# Requests before the login. A further request closes the connection.
KAFKA_LOGIN_REQUESTS: Final = 8
# The size of a request before the login. A larger request closes the connection.
KAFKA_LOGIN_BYTES: Final = 4_096
# The size of a request. A larger request closes the connection.
KAFKA_REQUEST_BYTES: Final = 16 * 1024 * 1024
# Items in all arrays of a request. A request with more closes the connection.
KAFKA_REQUEST_ITEMS: Final = 10_000
# The total size of the requests in progress. Further requests wait.
KAFKA_PENDING_BYTES: Final = 128 * 1024 * 1024
# Requests that one connection has in progress. Further requests wait.
KAFKA_PIPELINE: Final = 32
# A connection that sends no request for this long is closed.
KAFKA_IDLE_S: Final = 600
# The size of the response to a fetch. The next fetch returns the rest.
KAFKA_FETCH_BYTES: Final = 8 * 1024 * 1024
# Partitions on which fetches wait for records. Further partitions are polled.
KAFKA_WATCHED_PARTITIONS: Final = 8_192
# Topics to which a group member subscribes. It can't join with more.
KAFKA_SUBSCRIBED_TOPICS: Final = 256
# The metadata that is committed with an offset. A commit with more is rejected.
KAFKA_OFFSET_METADATA_BYTES: Final = 4 * 1024

# -- job logs
# A longer line is split into pieces, which are marked as `partial`.
LOG_LINE_BYTES: Final = 256 * 1024
# The size of an attempt's log. The middle of a larger log is dropped, and a marker says how much.
LOG_ATTEMPT_BYTES: Final = 256 * 1024 * 1024
# The size of one file of a log, after which a new file is started.
LOG_CHUNK_BYTES: Final = 256 * 1024
# The size of a page of a log. A full page ends early and says where to continue.
LOG_PAGE_BYTES: Final = 1024 * 1024
# Lines that one request searches. The response then says where to continue.
LOG_SEARCH_LINES: Final = 100_000
# The largest `tail`. A larger one is rejected.
LOG_TAIL_LINES: Final = 5_000
# The metrics of a job. Further names are left out, and the response says `truncated`.
METRIC_SERIES: Final = 32
# A metric with a longer name is left out.
METRIC_NAME_BYTES: Final = 64
# The metrics in a longer line are left out.
METRIC_LINE_BYTES: Final = 4 * 1024
# The points of a metric in one attempt. A longer curve is thinned, and keeps its extremes.
METRIC_POINTS: Final = 400
# The attempts that a curve covers. The points of earlier attempts are left out.
METRIC_ATTEMPTS: Final = 32
# The unread files of a log that are searched for metrics when its attempt ends. Of a job that wrote
# faster than its node could read, evenly spaced files are searched, and the others are skipped.
METRIC_BACKLOG_CHUNKS: Final = 16
# A shorter attempt gets no charts of its use of CPU, memory and GPUs.
USAGE_AFTER_S: Final = 10.0
# The time between the samples of those charts. A shorter spike may be missed.
USAGE_SAMPLE_S: Final = 5.0
# The default of `storage.logs.max_size`. Beyond that, logs are deleted, those of cheap work first.
# With this default, promised logs are counted separately, and go only if the disk is low.
LOG_KEEP_BYTES: Final = 4 * 1024 * 1024 * 1024
# Older job logs are deleted, unless `jobctl cluster retention` sets another age.
LOG_KEEP_S: Final = 7 * 24 * 3600
# The same as LOG_KEEP_S, for artifacts and large outputs.
ARTIFACT_KEEP_S: Final = LOG_KEEP_S
# The default of `storage.outputs.max_size`. Beyond that, the oldest large outputs of cheap work
# are deleted, but none within TERMINAL_KEEP_S.
OUTPUT_KEEP_BYTES: Final = LOG_KEEP_BYTES
# Logs and outputs that a worker has yet to copy to a voter. Beyond that, the oldest are skipped.
UNCOPIED_ORIGINALS: Final = 100_000
# How long a voter keeps an incomplete copy of a log or an output.
PARTIAL_COPY_KEEP_S: Final = 24 * 3600

# -- the files of jobs
# Entries in a job's `files`. More are rejected with InvalidSpec.
FILE_SOURCES: Final = 100
# Entries in a job's `artifacts`. More are rejected with InvalidSpec.
ARTIFACT_PATTERNS: Final = 64
# Replaced downloads of one path that a client keeps in `.jobd-replaced`. Further downloads are
# deleted after `REPLACED_KEEP_S`, or once the disk is low, unless you have changed them.
REPLACED_DOWNLOADS: Final = 3
# How long those further downloads stay in `.jobd-replaced`. A later download then deletes them.
REPLACED_KEEP_S: Final = 14 * 24 * 3600
# Jobs and tasks whose artifacts are kept. Beyond that, those of cheap work are deleted first, and
# the job name with the most loses its oldest.
RESULTS: Final = 20_000
# Cheap jobs and tasks whose artifacts stay beyond the default age. They are counted every hour, and
# the job name with the most loses its oldest. A definition's newest artifacts don't count.
AGED_RESULTS: Final = 1_000
# Jobs and runs that stay beyond their age for their costly results. Beyond that, the name with the
# most loses its oldest.
OVERDUE_RECORDS: Final = 1_000
# Jobs that `jobctl job keep` keeps. A further job is rejected with Conflict (409).
KEEPS: Final = 1_000
# Their tasks, and the steps of their runs. More are rejected with Conflict (409).
KEEP_TASKS: Final = 10_000
# Deleted results for which a download still says when and why they went.
DELETIONS: Final = 5_000
# Results of jobs with `cache`. Beyond that, each new result displaces one of the oldest.
CACHED_RESULTS: Final = 10_000
# The size of the cache's records, or for a large output that of all large values in the store, at
# which further outputs aren't cached. Such a job succeeds, and its `detail` gives this reason.
CACHED_BYTES: Final = 128 * 1024 * 1024
# How long a node keeps the folder of a finished job, unless `storage.failed_folders.keep` is set.
FOLDER_KEEP_S: Final = 24 * 3600
# How long a working directory is kept if its artifacts could not be collected.
UNCOLLECTED_KEEP_S: Final = 24 * 3600
# Folders of cheap failures on one node, and as many of other cheap jobs that wrote files. Beyond
# that, the job name with the most loses its oldest.
KEPT_FOLDERS: Final = 20
# The run time from which a job without a checkpoint or a GPU leaves its uncollected files behind.
COSTLY_WORK_S: Final = 60
# Folders with such files on one node. Beyond that, the folders that are past their date go before
# promised folders, and the name with the most loses its oldest.
LEFT_FOLDERS: Final = 700
# Folders of one job that are recorded after a power cut or an evacuation. Further folders can still
# be downloaded, but `job get` doesn't show where they are.
RECORDED_FOLDERS: Final = 16
# Costly results that one node keeps after their date. The name with the most loses its oldest.
OVERDUE_RESULTS: Final = 500
# The share of the Windows drive that those results may use under WSL, whose disk never shrinks.
OVERDUE_DISK_PERCENT: Final = 10
# The share of the Windows drive's free space that built images and the build cache may use under
# WSL. Beyond that, the oldest images go, except the latest, and then the cache.
WSL_BUILDS_PERCENT: Final = 25
# The share of any node's disk from which `jobctl status` names the largest of those results.
OVERDUE_NOTED_PERCENT: Final = 25
# The search for such files. After that, the folder stays, and the job names the files found so far.
LEFT_FILES_SEARCH_S: Final = 5
# The same search, as long as it finds only caches. After that, the folder stays too.
CACHE_SEARCH_S: Final = 120
# The size from which a container's cache gets the advice to mount a volume.
LARGE_CACHE_BYTES: Final = 64 * 1024 * 1024
# Kept folders that one node hashes at once. A request for a further folder gets Busy (429).
FOLDER_READINGS: Final = 4
# A file that you view while its job runs. Copy a larger file with `jobctl job exec`.
LIVE_FILE_BYTES: Final = 16 * 1024 * 1024
# The names and sizes in one folder of a running job. A longer listing is marked as truncated.
LIVE_LISTING_BYTES: Final = 256 * 1024
# The time in which a running job must send a file or a listing. After that, the request fails.
LIVE_READ_S: Final = 100
# Redirects that a URL in `files` may have. A further redirect fails the attempt.
DOWNLOAD_REDIRECTS: Final = 10
# The Git URLs, refs and commits that a job or a run records. An attempt that needs more fails.
GIT_COMMITS_BYTES: Final = 8 * 1024
# How long a rerun waits for the commits of Git refs. Steps with unresolved refs run again.
GIT_RESOLVE_S: Final = 10

# -- file sets
# A larger file is split into several chunks.
FILE_CHUNK_BYTES: Final = 1024 * 1024
# The length of a path or of a link's target. A longer one is rejected with InvalidInput.
FILE_PATH_BYTES: Final = 1024
# The length of one name in a path, as on Linux. A longer name is rejected with InvalidInput.
FILE_NAME_BYTES: Final = 255
# Files, folders and links in one set. More are rejected with TooLarge (413).
FILE_SET_ENTRIES: Final = 100_000
# The total size of the files in one set. More is rejected with TooLarge (413).
FILE_SET_BYTES: Final = 256 * 1024 * 1024 * 1024
# The total size of a set's paths and digests. More is rejected with TooLarge (413).
FILE_LISTING_BYTES: Final = 16 * 1024 * 1024
# The size of a set's compressed modification times. The client rounds the older times until they
# fit, and a node rejects more with TooLarge (413).
FILE_TIMES_BYTES: Final = 32 * 1024
# File sets that have modification times. A further set is sent without its times.
FILE_TIMES: Final = 5_000
# File sets in a cluster. A further set is rejected with Busy (429).
FILE_SETS: Final = 100_000
# The share of FILE_SETS above which the sets that have been unused longest are deleted early.
FILE_SETS_CROWDED_PERCENT: Final = 90
# How long an attempt waits while its files or artifacts can't be stored because of FILE_SETS or
# FILE_PINS. Then it fails.
FILE_BUSY_WAIT_S: Final = 3600
# How long a set is kept when nothing refers to it.
FILE_SET_KEEP_S: Final = 24 * 3600
# How long the chunks of an interrupted transfer are kept, so that it can resume.
FILE_UPLOAD_KEEP_S: Final = 3600
# A set that was stored or fetched this recently isn't deleted to make room, unless it is a cache.
FILE_PIN_S: Final = 600
# The part of its share for files that a voter leaves free for uploads when it copies artifacts.
FILES_UPLOAD_PERCENT: Final = 25
# Unfinished transfers on one node. Further transfers get Busy (429).
FILE_PINS: Final = 10_000
# Tar archives that one node receives at once. Further uploads get Busy (429).
FILE_ARCHIVES: Final = 4
# The headers of one member of a tar archive, with its sparse map, and also all global headers
# together. More is rejected with InvalidInput.
TAR_HEADER_BYTES: Final = 1024 * 1024
# Header blocks, pax records and sparse regions in one tar archive. More are rejected with
# TooLarge (413).
TAR_RECORDS: Final = 2_000_000
# Working directories that one node fills, collects or deletes at once. Further ones wait.
FILE_THREADS: Final = 16
# URLs and S3 objects that one node downloads at once. Further downloads wait.
FILE_DOWNLOADS: Final = 12
# Attempts whose artifacts one node uploads to S3 at once. Further uploads wait.
FILE_UPLOADS: Final = 12
# How long a transfer to or from S3 is retried without progress. Then its job fails.
S3_OUTAGE_S: Final = 300.0
# An upload checks the chunks that the node already has if its set is at most this large. Damage to
# a larger set is found by the first job that reads it.
FILE_REREAD_BYTES: Final = 16 * 1024 * 1024
# The same for the number of files in the set.
FILE_REREAD_FILES: Final = 2_000
# Missing chunks that one response lists. The next response lists the rest.
FILE_MISSING: Final = 8_192
# A transfer between nodes or from a URL that makes no progress for this long fails.
FILE_SILENT_S: Final = 600
# Workspaces in a cluster. A further workspace gets Conflict.
WORKSPACES: Final = 1_000
# Unfinished runs of one workspace. A further run gets Busy.
WORKSPACE_RUNS: Final = 100
# Datasets in a cluster. A further name gets Conflict.
DATASETS: Final = 1_000
# Files, folders and links in a dataset. A push with more gets TooLarge before it sends anything.
DATASET_ENTRIES: Final = 4_000_000
# How long a node keeps the chunks of an interrupted push of a dataset, so that it can resume.
DATASET_PUSH_KEEP_S: Final = 7 * 24 * 3600
# Requests of pushes that a node passes on to one other node at a time. Further requests wait.
DATASET_BUNDLES: Final = 4
# The default share of the disk for file sets (`storage.files.max_percent`). Spare sets are then
# deleted.
FILES_DISK_PERCENT: Final = 50

# -- containers
# A build of an image that takes this long fails.
IMAGE_BUILD_S: Final = 4 * 3600
# The output of a build in its job's log. Later lines are dropped, except for the last few.
BUILD_LOG_BYTES: Final = 2 * 1024 * 1024
# The Dockerfile of a build. With a larger file, the job fails.
DOCKERFILE_BYTES: Final = 1024 * 1024
# The versions of a project's files that a node remembers. With more, a build transfers all files.
BUILD_CONTEXT_VERSIONS: Final = 200_000
# The latest jobs with `build` whose image a node remembers. Older jobs get the newest image.
BUILD_JOBS: Final = 10_000
# An image that JobD pulled or built goes if it is unused for this long, and no definition names it.
IMAGE_KEEP_S: Final = 14 * 24 * 3600
# The time between two searches for unused images and leftover containers.
CONTAINER_UPKEEP_S: Final = 3600

# -- pools
# Pools in a node's configuration. With more, the node doesn't start.
POOLS: Final = 16
# Attempts that are handed over to one pool. With a larger setting, the node doesn't start.
POOL_SLOTS: Final = 10_000
# The length of a pool's problem, or of the reason why an attempt waits. A longer text is truncated.
POOL_TEXT_CHARS: Final = 1_000
# Requests that are in progress at a pool's Kubernetes API server. Further requests wait.
KUBERNETES_REQUESTS: Final = 16
# Copies into or out of a pool's Pods that run at once. Further copies wait.
KUBERNETES_TRANSFERS: Final = 16
# After `kill_grace`, an evicted Pod waits this long for JobD to fetch the files of costly work.
# Then only their last regular copy remains.
KUBERNETES_RESCUE_S: Final = 300
# A finished Pod whose files can't be fetched stays this long, while JobD tries again. Then the
# files are lost.
KUBERNETES_FETCH_S: Final = 1800
# How long a Pod waits for the kubelet's retries of a failed pull. Then the job uses the machine's
# copy of a `latest` image, or fails.
KUBERNETES_PULL_S: Final = 120
# How often in a row a copy between a node and a pool may break midway. Then the copy has failed.
POOL_COPY_TRIES: Final = 5
# The average rate of a pool's regular copies, apart from checkpoints. Further copies wait.
POOL_COPY_BYTES_PER_S: Final = 16 * 1024 * 1024
# Logs of a pool's Pods that are followed at once. Further logs are polled.
KUBERNETES_LOG_STREAMS: Final = 128
# The newest output that a Pod keeps. If JobD hasn't read older output, the log marks the gap.
KUBERNETES_LOG_BYTES: Final = 128 * 1024 * 1024
# The log that a finished Pod leaves to the kubelet, with 50 bytes added for each line. With a
# longer log, the Pod waits for JobD.
KUBERNETES_SHORT_LOG_BYTES: Final = 8 * 1024 * 1024
# Free disk space that the gateway leaves on a Ray head. It then drops parts of logs, and fails
# attempts whose files or results it can't keep.
RAY_GATEWAY_FREE_BYTES: Final = 1024 * 1024 * 1024
# The next dataset that a Ray worker receives deletes those that have been unused for this long. It
# also deletes the least recently used, until `RAY_GATEWAY_FREE_BYTES` stay free on that disk.
RAY_DATASET_KEEP_S: Final = 30 * 24 * 3600
# The time after which a gateway on Ray exits, if it has no attempts and no node is connected.
RAY_GATEWAY_IDLE_S: Final = 600
# The time after which such a gateway exits even though no node has collected its results.
RAY_GATEWAY_KEEP_S: Final = 7 * 24 * 3600
# The silence after which a connection to a gateway on Ray counts as broken.
RAY_SILENT_S: Final = 30

# -- history
# Finished jobs and runs that make a node record them now. Otherwise they wait in the store for half
# of TERMINAL_KEEP_S.
HISTORY_DUE_RECORDS: Final = 500
# Rows that a node sends to its history at once. The rest go into the next batch.
HISTORY_BATCH_ROWS: Final = 5_000
# The size of a batch for the history. The rest goes into the next batch.
HISTORY_BATCH_BYTES: Final = 512 * 1024
# Finished jobs that the store keeps while the history is down. Beyond that, the oldest are not
# recorded.
HISTORY_WAIT_JOBS: Final = 60_000
# The same as HISTORY_WAIT_JOBS, for finished runs.
HISTORY_WAIT_RUNS: Final = 15_000
# The same as HISTORY_WAIT_JOBS, for the steps of finished runs.
HISTORY_WAIT_STEPS: Final = 150_000
# Rows in a query's result. The rest are dropped, and `truncated` is set.
QUERY_ROWS: Final = 10_000
# The size of a query's result. The rest is dropped, and `truncated` is set.
QUERY_BYTES: Final = 1024 * 1024
# The longest timeout of a query. A longer one is rejected.
QUERY_S: Final = 60
# The length of a query's SQL. A longer query is rejected with TooLarge.
QUERY_SQL_BYTES: Final = 64 * 1024
# Queries that are waiting to run. Further queries fail with MailboxFull.
QUERIES_WAITING: Final = 16
# The memory of the history's database. A query that needs more fails.
HISTORY_MEMORY_MIB: Final = 128
# The history process exits this long after a lookup or query, and sooner after a batch. The next
# request starts it again.
HISTORY_IDLE_S: Final = 300
# The memory of the history process. A request that needs more fails.
HISTORY_PROCESS_MIB: Final = 768
# The temporary files of queries. A query that needs more fails.
HISTORY_SPILL_BYTES: Final = 1024 * 1024 * 1024
# The size of the history. Beyond that, the oldest days are deleted.
HISTORY_KEEP_BYTES: Final = 10 * 1024 * 1024 * 1024

# -- audit
# Audit records that are not yet written. Further changes are rejected with Busy. Refusals and other
# counted records are dropped once half as many are waiting.
AUDIT_QUEUE: Final = 10_000
# Kinds of rejected request that are recorded in ten minutes. Further kinds are combined.
AUDIT_REFUSALS: Final = 60
# The same as AUDIT_REFUSALS, for summarized actions such as producing to a topic.
AUDIT_FREQUENT: Final = 1_000
# The size of one file of the audit trail, after which a new file is started.
AUDIT_SEGMENT_BYTES: Final = 4 * 1024 * 1024
# The size of the audit trail. The oldest file is then deleted, and the deletion is recorded.
AUDIT_KEEP_BYTES: Final = 1024 * 1024 * 1024
# Older files of the audit trail are deleted, and the deletion is recorded.
AUDIT_KEEP_S: Final = 365 * 24 * 3600

# The disk usage at which new work is rejected with ReadOnly, unless `storage.min_free` is set.
DISK_PERCENT: Final = 95
# The largest default of `storage.min_free`. A disk with more free space always takes new work.
DISK_FLOOR_BYTES: Final = 10 * 1024**3
# A disk also counts as full if fewer inodes than this, and fewer than 5% of them, are free.
DISK_FLOOR_INODES: Final = 1_000
# The free space, as a multiple of `storage.min_free`, at which caches and old job logs are deleted.
DISK_LOW_FLOORS: Final = 3
# An image or another item that was used this recently is deleted only if the disk is nearly full.
DISK_GRACE_S: Final = 3600
# The space that a node holds back, and releases when its disk is full. A small disk has less.
DISK_RESERVE_BYTES: Final = 64 * 1024 * 1024
# Items in a response of `jobctl node disk` or `node prune`. Smaller items are only counted.
DISK_ITEMS: Final = 1_000
# How long a node waits to list one kind of item, or to delete one item. It then reports a problem.
DISK_STEP_S: Final = 45
# How long `jobctl node prune` may take before the request fails. The deletions continue.
DISK_REQUEST_S: Final = 75

# -- servers
# Requests and connections that wait for servers at one node. They are shared like TUNNELS.
SERVER_REQUESTS_WAITING: Final = 512
# The body of a request to a server, which is streamed. A larger body is rejected with TooLarge.
SERVER_BODY_BYTES: Final = 64 * 1024**3
# How long a readiness probe waits for a response. After that, the node probes again.
SERVER_PROBE_S: Final = 10
# How long a busy server may finish its work for a job with `preempt`. Then its open requests fail.
SERVER_DRAIN_S: Final = 30
# How long one request on a forward keeps a server busy. After that, the server may yield.
SERVER_RESPONSE_S: Final = 3600
# The same for a response that has begun, but is silent or carries only heartbeats.
SERVER_QUIET_RESPONSE_S: Final = 300
# How long a silent terminal of `jobctl job exec` keeps a server busy. After that, it may stop.
SERVER_QUIET_TERMINAL_S: Final = 300
# A line of HTTP on a forward. With a longer line, the connection counts as another protocol.
SERVER_LINE_BYTES: Final = 64 * 1024
# Open requests on one forwarded connection. With more, the connection counts as another protocol.
SERVER_PIPELINED: Final = 64
# Calls that wait for a warm class. A further call is rejected with Busy.
METHOD_CALLS_WAITING: Final = 256
# The arguments or the result of a call to a warm class, as JSON. More fails the call with TooLarge.
METHOD_VALUE_BYTES: Final = 16 * 1024**2

# -- tunnels
# Tunnels in which a node takes part. One token gets up to half of the free tunnels for one server
# or job, and its shells count separately. A further tunnel is rejected with Busy.
TUNNELS: Final = 512
# The size of a message in a tunnel. JobD splits longer data, and a larger message ends the tunnel.
TUNNEL_PIECE_BYTES: Final = 256 * 1024
# The time in which a node has to connect for a tunnel. After that, its ticket is rejected.
TUNNEL_TICKET_S: Final = 10
# How often each side of a tunnel sends a ping.
TUNNEL_PING_S: Final = 15
# A side of a tunnel that sends nothing for this long, not even a ping, is disconnected.
TUNNEL_SILENCE_S: Final = 45

# -- remote upgrades and settings
# A node that has not opened a session this long after a change returns to its previous release and
# settings. If the machine sleeps, the time starts again when it wakes up.
TRIAL_S: Final = 120
# How long a node must then keep its session before the change counts as done.
TRIAL_STEADY_S: Final = 10
# Starts of one trial that a power loss or a killed launcher cut short. The change is then rolled
# back.
TRIAL_STARTS: Final = 3
# The time to fetch a release, and again to install it. The upgrade then fails.
UPGRADE_STEP_S: Final = 1_800
# The time in which a release has to check the configuration. The change then fails.
CHANGE_CHECK_S: Final = 120
# A node doesn't fetch a larger archive, and the upgrade fails.
RELEASE_BYTES: Final = 256 << 20
# With less free space in the data directory, an upgrade fails before it begins.
UPGRADE_ROOM_BYTES: Final = 1 << 30
# With less free space, any change fails before the node stops.
RESTART_ROOM_BYTES: Final = 64 << 20
# All remote settings of a node. A change that exceeds this is rejected.
OVERLAY_BYTES: Final = 64 * 1024
# The settings that a node records for its successor. Beyond this, a restore only names their keys.
PORTABLE_SETTINGS_BYTES: Final = 16 * 1024
# The last lines of output that explain why a change failed. Earlier lines are left out.
CHANGE_OUTPUT_LINES: Final = 12
# The reason why a change failed. A longer reason loses its middle.
CHANGE_REASON_CHARACTERS: Final = 3_000
# Earlier changes whose ids a node recognizes. An older change would be carried out again.
CHANGES_REMEMBERED: Final = 32

# -- assistants
# The size of a response of `jobctl mcp`. A longer text is truncated, and says how to get the rest.
MCP_RESPONSE_BYTES: Final = 16 * 1024
# A job's output that an assistant can read. A larger output is left out; use `jobctl job output`.
MCP_OUTPUT_BYTES: Final = 1024 * 1024
# The time for a call of a tool. The call then fails, and sends no further requests.
MCP_CALL_S: Final = 30
# Calls that `jobctl mcp` has in progress. Further calls fail.
MCP_CALLS: Final = 64

# -- the API
# The size of a request's body. A larger body is rejected (413).
BODY_BYTES: Final = SPEC_FILE_BYTES
# The total size of the bodies of all requests in progress. Further requests get Busy (429).
BODIES_BYTES: Final = 256 * 1024 * 1024
# The node raises its own limit on open files to this, if the hard limit allows. Jobs are not
# affected.
OPEN_FILES: Final = 16_384
# HTTP connections, which also stay 500 below the limit on open files. More get 503.
HTTP_CONNECTIONS: Final = 6_000
# Requests that an `AsyncClient` has open over HTTP, apart from long polls. More wait their turn.
CLIENT_HTTP_CALLS: Final = 32
# Its long polls. A further poll waits in the client instead, and then asks for the current state.
CLIENT_HTTP_POLLS: Final = 128
# Connections to `http.public`, or fewer if the limit on open files is low. More get 503.
TLS_CONNECTIONS: Final = 1_000
# Unfinished TLS handshakes. Beyond that, the address with the most loses its oldest.
TLS_HANDSHAKES: Final = 128
# The time to complete a TLS handshake, after which the connection is closed.
TLS_HANDSHAKE_S: Final = 10
# The time for ordering a public certificate. Then the order fails.
ACME_ORDER_S: Final = 180
# The pause before the second try to order a certificate. Each further pause is twice as long.
ACME_RETRY_S: Final = 300
# The longest of those pauses.
ACME_RETRY_MAX_S: Final = 6 * 3600
# The longest pause that a certificate authority can ask for.
ACME_RATE_LIMIT_S: Final = 7 * 24 * 3600
# Nodes whose local listeners clients learn of. Clients reach further nodes through a voter.
LOCAL_LISTENERS: Final = 8
# Addresses that a local listener reports. To choose another address, name it in `http.local`.
LOCAL_ADDRESSES: Final = 6
# The time to connect to a local listener, after which a client goes through a voter.
LOCAL_CONNECT_S: Final = 0.7
# The time without contact with the voters after which a local listener rejects all tokens.
LOCAL_TRUST_HOURS: Final = 72
# The time to send a request's headers, after which the connection is closed.
HEAD_TIMEOUT_S: Final = 10
# Similar lines that a node logs per minute. Further lines are suppressed and counted.
LOG_REPEATS: Final = 60
# The size of a node's own log on disk. The older half is then deleted.
NODE_LOG_BYTES: Final = 2 * 1024 * 1024
# A longer message is truncated in the node's log on disk, but not on stderr.
NODE_LOG_LINE_BYTES: Final = 8 * 1024
# Messages that are waiting to be written to the log on disk. Further messages go only to stderr.
NODE_LOG_WAITING: Final = 1_000
# Messages of a node's log in one response. A larger `limit` is rejected.
NODE_LOG_LINES: Final = 1_000
# How long the checks of `jobctl node doctor` may take before the request fails (503).
DOCTOR_S: Final = 45
# The bytes of a backup in one response. The client then asks for the next piece.
BACKUP_PIECE_BYTES: Final = 4 * 1024 * 1024
# How long a node keeps a staged backup that nobody reads. A download then starts over.
STAGED_BACKUP_S: Final = 86_400
# How long jobctl waits for a node that is away during its upgrade or restart. It then exits (75).
# It waits as long for a node to be ready after a rollback, and then reports the rollback anyway.
NODE_CHANGE_AWAY_S: Final = 600
# How long a node has to be away before waiting work emits `jobd:node:wanted`.
NODE_WANTED_AFTER_S: Final = 30
# The shortest time between two `jobd:node:wanted` events for a node.
NODE_WANTED_EVERY_S: Final = 300
# The time to send a request's body, after which the request gets Busy (429). On routes that need a
# token, each 64 KiB that arrive start this time again.
BODY_TIMEOUT_S: Final = 30
# A client that reads nothing for this long is disconnected.
STALLED_S: Final = 60
# Requests per second from one token, or from one address without a token. More get Busy (429).
REQUESTS_PER_S: Final = 5_000
# Requests that are allowed at once after a pause.
REQUESTS_BURST: Final = 10_000
# Requests per second with an invalid token from one address. More get Busy (429) instead of 401.
REFUSED_PER_S: Final = 5
# Requests with an invalid token that are allowed at once after a pause.
REFUSED_BURST: Final = 50
# Requests per second for the node's release (`/install`) from one address. More get Busy (429).
INSTALLS_PER_S: Final = 1
# Requests for the node's release that are allowed at once after a pause.
INSTALLS_BURST: Final = 20
# Simultaneous downloads of the node's release on one port. More get Busy (429).
INSTALLS: Final = 16
# Simultaneous downloads of the node's release by one address. More get Busy (429).
INSTALLS_PER_ADDRESS: Final = 4
# The time for one download of the node's release, after which the connection is closed.
INSTALL_DOWNLOAD_S: Final = 600
# The minimum interval at which a node catches up to look for unknown tokens. Their requests wait.
STRANGER_CATCH_UP_MS: Final = 50
# Spans that are waiting for the OTLP endpoint. Further spans are dropped and counted.
SPANS_WAITING: Final = 8_192
# Open streams of server-sent events. A further stream is rejected with Busy (429).
SSE_STREAMS: Final = 5_000
# Requests from the client library that a node has in progress. More are rejected with Busy.
DOOR_REQUESTS: Final = 8_192
# Jobs and runs in one item of `/changes`. If more have changed, the item has `overflow` set.
CHANGED_ROWS: Final = 200
# Time steps in a job summary. A request for more is rejected.
SUMMARY_STEPS: Final = 1_000
# Older samples of the load are dropped.
SERIES_KEEP_S: Final = 24 * 3600
# Events that are buffered for one listener. A slower listener continues from the event log.
TAIL_EVENTS: Final = 256
# Items in one page of a list. A larger `limit` is rejected.
LIST_ITEMS: Final = 500
# Jobs that a list takes from an index. If more may match, it reads all jobs in order instead.
SORTED_JOBS: Final = 10_000
# Successful jobs that a screen of jobs reads, and likewise running, waiting and unsuccessful jobs.
# Older jobs only count towards its last line.
OVERVIEW_JOBS: Final = 5_000
# Rows in a comparison of jobs. A table leaves out further rows, and an export fails.
COMPARED_ROWS: Final = LIST_ITEMS
# Parameters in a comparison, and likewise results. Further columns are handled like further rows.
COMPARED_COLUMNS: Final = 100
# Paths of devices in a heartbeat. With more, jobs no longer wait for a device to be connected.
REPORTED_DEVICES: Final = 256
# Peaks of GPU memory that a node remembers, one for each attempt and GPU. The oldest is forgotten.
GPU_PEAKS: Final = 1_000
# An attempt that has held a GPU for this long without using it gets a warning when it ends.
GPU_UNUSED_S: Final = 60
# After this long, it gets the warning while it runs. Preparing its data may take some minutes.
GPU_UNUSED_RUNNING_S: Final = 300
# The wait for another node's GPU measurements. After that, the response goes without them.
GPU_USE_WAIT_S: Final = 1.5
# The wait for an actor's report. After that, the actor is said to be stuck.
REPORT_WAIT_S: Final = 0.8
# The entries in each list of an actor's report. Further entries are only counted.
REPORT_ITEMS: Final = 20
# The longest `wait` of a request. A longer one is rejected.
WAIT_S: Final = 60
