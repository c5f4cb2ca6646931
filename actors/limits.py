"""All of JobD's limits. Each name gives the unit, and each comment says what happens at the limit.

`docs/reference/limits.md` is generated from this file, with one row for each constant.
"""

from __future__ import annotations

from typing import Final

# -- actors
MAILBOX_MESSAGES: Final = 1_000  # an ask fails with MailboxFull, a tell becomes a dead letter
MESSAGES_PER_TURN: Final = 64  # the actor then yields to other actors
DEAD_LETTERS_KEPT: Final = 1_000  # the oldest is dropped; the counter keeps counting
CRASHES_PER_MESSAGE: Final = 3  # then it becomes a dead letter and the actor restarts
RESTARTS_IN_WINDOW: Final = 5  # then the supervisor escalates
RESTART_WINDOW_S: Final = 30  # the window of RESTARTS_IN_WINDOW
DEDUP_IDS_PER_PEER: Final = 10_000  # an older repeated request is rejected as expired
ENVELOPE_BYTES: Final = 4 * 1024 * 1024  # a larger frame closes the link
ENVELOPE_DEPTH: Final = 32  # a deeper value is rejected
ASKS_PER_PEER: Final = 4_096  # further asks to another process fail with Busy
OUTBOX_ENVELOPES: Final = 100_000  # unread by one process; it then counts as lost
OUTBOX_BYTES: Final = 64 * 1024 * 1024  # unread by one process; relaying to it fails with Busy
NODE_OUTBOX_BYTES: Final = 16 * 1024 * 1024  # unread by a node; further tells are dropped
ENVELOPES_PER_FRAME: Final = 16_384  # a frame with more is rejected
HELLO_BYTES: Final = 4 * 1024  # a larger frame before the handshake is rejected
HELLO_S: Final = 5  # a connection that hasn't completed its handshake is closed
UNGREETED_PER_ADDRESS: Final = 256  # connections in handshake; further ones are closed
CONNECTIONS: Final = 4_096  # to the cluster port; further ones are closed
CLIENTS: Final = 1_000  # connected processes; further ones are rejected with Busy
DEDUP_ANSWER_BYTES: Final = 4 * 1024 * 1024  # cached per peer; older repeats are rejected
BLOB_FROM_BYTES: Final = 64 * 1024  # larger bytes in a call travel in a frame of their own
BLOB_BYTES: Final = 8 * 1024 * 1024  # of bytes in a call or response; rejected with TooLarge
BLOBS_PER_MESSAGE: Final = 16  # more are rejected with TooLarge
WATCHES_PER_PEER: Final = 10_000  # a further watch by another process is rejected with Busy
STREAMS_PER_PEER: Final = 256  # further streams to another process fail with Busy
NAMES: Final = 100_000  # of user actors; a further one is rejected with Busy
NAMES_PER_PROCESS: Final = 10_000  # further user actor names are rejected with Busy
STREAM_ITEMS: Final = 64  # items a producer may be ahead of its consumer; then it waits
STREAM_BYTES: Final = 1024 * 1024  # unread; the producer waits, after one last item
HEARTBEAT_S: Final = 1  # the interval between pings on a link between processes
ENDED_ACTORS_KEPT: Final = 1_000  # for older actors, only the fact that they stopped is kept
PEER_TIMEOUT_S: Final = 5  # a process silent for longer is lost
TURN_WARN_MS: Final = 50  # an actor step that takes longer is logged with its stack
ASK_TIMEOUT_S: Final = 30  # the caller gets AskTimeout

# -- the store
KEY_BYTES: Final = 512  # rejected with InvalidInput
VALUE_BYTES: Final = 64 * 1024  # rejected with TooLarge
SPEC_BYTES: Final = 48 * 1024  # a job spec without its input; rejected with TooLarge (413)
CONTENT_BYTES: Final = 1024 * 1024  # a job's input; rejected with TooLarge (413)
CONTENTS_BYTES: Final = 512 * 1024 * 1024  # all stored blobs; then Busy (429), and events wait
CONTENTS_RESERVE_BYTES: Final = 128 * 1024 * 1024  # extra, for active runs; then they fail
MODULES: Final = 1_000  # stored modules; further ones are rejected with Busy (429)
CONTENT_CHUNK_BYTES: Final = 48 * 1024  # a larger blob is split over several keys
TXN_OPS: Final = 512  # rejected with TooLarge
TXN_BYTES: Final = 1024 * 1024  # rejected with TooLarge
BATCH_BYTES: Final = 1024 * 1024  # the next transactions wait for the next batch
PENDING_TXNS: Final = 16_384  # submits are rejected with Busy (429)
RETAINED_BYTES: Final = (
    64 * 1024 * 1024
)  # of executed commands; a node that lags further gets a snapshot
RETAINED_LIVE_BYTES: Final = 256 * 1024 * 1024  # the same, for a node that is responding
SNAPSHOT_PAGE_BYTES: Final = 1024 * 1024  # of rows sent at once; the rest is in the next page
SNAPSHOT_KEEP_S: Final = 60  # the sender drops a snapshot that is idle for this long
BEHIND_S: Final = 2  # a node that lags by this plus a heartbeat is not ready
FEED_COMMITS: Final = 65_536  # a slower subscriber rescans the state
FEED_TAKE: Final = 4_096  # changes read from the change feed in one actor step
LEVEL_WAIT_S: Final = 10  # to wait for a new cluster's schema version; then the write fails
RULES_RETRIES: Final = 8  # retries after a conflict; then the request fails with Busy

# -- the log on disk
SEGMENT_BYTES: Final = 16 * 1024 * 1024  # a new segment is started
RECORD_BYTES: Final = 2 * TXN_BYTES + 64 * 1024  # rejected; no batch reaches it
EVENT_LOG_BYTES: Final = (
    1024 * 1024 * 1024
)  # the oldest segment is deleted; a reader below it gets a gap
EVENT_LOG_AGE_S: Final = 24 * 3600  # older segments are deleted

# -- jobs
LEFT_RUNNING_S: Final = 5  # a job's leftover background processes then get the kill signal
PULL_SILENT_S: Final = 600  # an image pull that makes no progress for this long fails
ABANDONED_S: Final = 600  # then jobs whose data directory was removed are stopped
INLINE_OUTPUT_BYTES: Final = 48 * 1024  # a larger output becomes an artifact
OUTPUT_BYTES: Final = 64 * 1024 * 1024  # the attempt fails with reason `output`
OUTPUT_DEPTH: Final = 512  # levels of its JSON; the attempt fails with reason `output`
SCHEMA_OUTPUT_BYTES: Final = 1024 * 1024  # a larger output fails its output_schema
TASKS: Final = 10_000  # rejected with InvalidSpec
MEMBERS_PER_TXN: Final = 256  # tasks that one transaction creates
CRON_EXPRESSIONS: Final = 32  # of one schedule; rejected with InvalidSpec
DETAIL_BYTES: Final = 512  # a longer `detail` is truncated
ATTEMPT_SUMMARIES: Final = 8  # older summaries are in the events
REQUEUES: Final = 3  # a further lost attempt counts as a failure
TERMINAL_KEEP_S: Final = 3600  # a finished job is then evicted from the store
TERMINAL_KEEP_JOBS: Final = 20_000  # the oldest finished jobs are evicted first
CLOSED_HOURS_KEEP_S: Final = 30 * 24 * 3600  # the API rejects an older job id
ARGV_BYTES: Final = 128 * 1024  # rejected with InvalidSpec
ENV_BYTES: Final = 128 * 1024  # rejected with InvalidSpec
BACKFILL_FIRES: Final = 1_000  # scheduled runs in one backfill; rejected with InvalidInput
SCHEDULES: Final = 20_000  # a further one is rejected with Busy (429)
SCHEDULE_BACKFILLS: Final = 8  # active per schedule; more are rejected with Busy (429)
SCHEDULE_ON_TIME_S: Final = 60  # a later run is overdue, and `catchup` applies
SCHEDULE_QUEUE: Final = 256  # waiting runs per schedule; further ones are skipped
SCHEDULE_RECENT: Final = 16  # recent runs that a schedule lists; older ones are in the events
SPEC_FILE_BYTES: Final = 2 * CONTENT_BYTES  # a spec file or body; rejected with TooLarge (413)
SPEC_VALUES: Final = 128 * 1024  # in a spec with its input; rejected with TooLarge (413)
SPEC_DEPTH: Final = 32  # rejected with InvalidSpec
EVENT_PAGE_BYTES: Final = 4 * 1024 * 1024  # a page of events ends early and says where to continue
EVENTS_RECENT_BYTES: Final = 32 * 1024 * 1024  # of events in memory; older ones come from the disk
EVENT_DEPTH: Final = 32  # of an event's own data; rejected with InvalidInput
SPEC_PROBLEMS: Final = 100  # validation stops after this many problems
CHECK_STEPS: Final = 250_000  # to check a value, plus 1 per byte of a request; then InvalidSpec
CHECKS_WAITING: Final = 64  # large requests queued for validation; more get Busy (429)
DURATION_MS: Final = 10 * 365 * 24 * 3600 * 1000  # a longer one is rejected with InvalidSpec
CATCHUP_RUNS: Final = 256  # overdue runs that a schedule starts; older ones are missed
CAUSE_DEPTH: Final = 16  # causes behind a job or run; a longer chain is a loop, and rejected
CAUSE_LINKS: Final = 100  # links that `why` follows back; earlier ones count as not kept
TRIGGERS: Final = 1_000  # further ones are rejected with Busy (429)
EVENT_STEPS: Final = 50_000  # to check an event as input; then its job or run is rejected
EVENT_FILTERS: Final = 16  # paths of one filter; rejected with InvalidSpec
EVENT_GAP_WAIT_S: Final = 600  # a trigger waits this long for missing events, then reports a gap
CAUSE_REPEATS: Final = 3  # passes of a chain through one trigger or hook; more are a loop
CONCURRENCY_KEYS: Final = 8  # of one job; rejected with InvalidSpec
IDEMPOTENCY_KEYS_PER_TOKEN: Final = 100_000  # also for all specs together; more get Busy (429)
SECRET_BYTES: Final = 16 * 1024  # rejected with TooLarge (413)
JOIN_TOKENS: Final = 100  # at a time; further ones are rejected with Busy (429)
INVITES: Final = 100  # unused invites for people; further ones are rejected with Busy (429)
INVITE_ADDRESSES: Final = 3  # of nodes in one invite; further ones are left out
INVITE_FILE_BYTES: Final = 64 * 1024  # of a file with an invite; the rest is not read
INVITE_JOIN_S: Final = 15  # to reach a node that an invite names; then the new node exits
CERTIFICATE_DAYS: Final = 90  # a node's certificate is renewed when a third of this time is left
LOGINS_PER_TOKEN: Final = 100  # links and sessions; a new one replaces the next to expire
LOGIN_LINK_S: Final = 900  # an older login link is rejected (401)
LOGIN_BODY_BYTES: Final = 1024  # of a request to log in; rejected with TooLarge (413)
SESSION_IDLE_S: Final = 7 * 86_400  # a browser session that is unused for this long expires
CLIENT_KEYS: Final = 1_000  # further ones are rejected with Busy (429)
SECRETS: Final = 1_000  # further names are rejected with Busy (429)
SECRETS_WAIT_S: Final = 60.0  # to wait for the decryption key; then the attempt fails (`spawn`)
KV_KEYS: Final = 100_000  # further keys are rejected with Busy (429)
IDEMPOTENCY_TTL_S: Final = 24 * 3600  # then the key may be used again
MINTED_KEY_TTL_S: Final = 60  # a server-generated key then expires, unless it created a job

# -- Python jobs
PYTHON_DEPENDENCIES: Final = 500  # of one job; rejected with InvalidSpec
PYTHON_INSTALL_S: Final = 3600  # a longer installation fails its attempts with reason `install`
PYTHON_ENVIRONMENT_KEEP_S: Final = 30 * 24 * 3600  # unused; the next installation deletes it
FORK_SERVERS: Final = 8  # idle ones per job type and node; the least recently used is stopped
FORK_SERVER_IDLE_S: Final = 300  # a fork server without attempts is then stopped
FORK_SERVER_SILENT_S: Final = 120  # a fork server that attempts wait for this long is replaced
MAP_GROUP_ITEMS: Final = 10_000  # of a function's `map` in one job; the rest go in other jobs
MAP_GROUP_BYTES: Final = 200 * 1024  # of those items, but at least one; the rest go in other jobs
MAP_JOBS: Final = 256  # unfinished jobs of one `map`; further items are not read yet

# -- WebAssembly jobs
WASM_MODULE_BYTES: Final = 256 * 2**20  # a larger module fails its attempt with reason `module`
WASM_COMPILER_BYTES: Final = 4 * 2**30  # of memory for compiling a module; then the attempt aborts
WASM_RUNTIME_BYTES: Final = 256 * 2**20  # of memory beside the guest's own; then the attempt fails
WASM_TABLE_ELEMENTS: Final = 10_000_000  # of one table of a guest; it can't grow further
WASM_CACHE_BYTES: Final = 2**30  # of a node's compiled modules; the least recently used is deleted

# -- pipelines
PIPELINES: Final = 10_000  # further ones are rejected with Busy (429)
PIPELINE_STEPS: Final = 1_000  # of one pipeline, `finally` included; rejected with InvalidSpec
PIPELINE_BYTES: Final = CONTENT_BYTES  # of a definition in its normal form; rejected with TooLarge
EXPRESSION_BYTES: Final = 4 * 1024  # of `depends` and `if`; rejected with InvalidSpec
EXPRESSION_DEPTH: Final = 32  # of `depends` and `if`; rejected with InvalidSpec
MAP_ITEMS: Final = 10_000  # of the list of a `map`; the step fails with reason `map`
RUNS: Final = 20_000  # including finished ones; a further run is rejected (429, `busy`)
REUSED_RUNS: Final = 16  # earlier runs that a rerun can reuse; more fail with Conflict
ADVANCE_OPS: Final = 400  # per transaction of a run; the rest goes in the next one
ADVANCE_STEPS: Final = 10_000  # check steps per transaction of a run; one job may exceed it
ADVANCE_BYTES: Final = 640 * 1024  # per transaction of a run; a single job may exceed it
TERMINAL_KEEP_STEPS: Final = 50_000  # above this many steps, the oldest finished runs are evicted
TERMINAL_KEEP_RUNS: Final = 5_000  # the oldest finished runs are evicted first, with their jobs

# -- broadcasts
BROADCASTS: Final = 1_000  # including finished ones; a further one is rejected with Busy (429)
BROADCAST_NODES: Final = 256  # per broadcast; more get Conflict, and late joiners are left out
BROADCAST_OPTIONS_BYTES: Final = 16 * 1024  # its targets and query; rejected with TooLarge (413)
BROADCAST_RESULT_BYTES: Final = CONTENT_BYTES  # for all outputs, and for the result; then it fails
BROADCAST_CONFLICTS: Final = 100  # paths that `merge` lists; further ones are left out
BROADCAST_QUERY_S: Final = 10  # of a reducer's SQL; then the broadcast fails
BROADCAST_REDUCE_S: Final = 300  # for a reducer, including its wait for a slot; then it fails
TERMINAL_KEEP_BROADCASTS: Final = 500  # the oldest finished broadcasts are evicted first

# -- hooks and webhooks
HOOKS: Final = 200  # further ones are rejected with Busy (429)
HOOK_BYTES: Final = 16 * 1024  # a hook as written, unless `js`; rejected with TooLarge (413)
HOOK_HOLES: Final = 100  # templates in a webhook's body; rejected with InvalidSpec
HOOK_EVENT_BYTES: Final = 16 * 1024  # larger event data is stored separately, compressed
HOOK_PENDING: Final = 256  # pending deliveries and data chunks per hook; further events wait
HOOK_DELIVERIES_KEPT: Final = 100  # finished deliveries per hook; the oldest are deleted
HOOK_SENDS: Final = 32  # concurrent deliveries per node; further ones wait
HOOK_SENDS_EACH: Final = 4  # concurrent deliveries per hook; further ones wait
HOOK_TIMEOUT_MS: Final = 30_000  # a longer timeout is rejected with InvalidSpec
HOOK_REDIRECTS: Final = 3  # of one delivery; a further one fails it
HOOK_BODY_BYTES: Final = 4 * 1024 * 1024  # a delivery attempt with a larger body fails
HOOK_ANSWER_BYTES: Final = 16 * 1024  # of a receiver's response; the rest is not read
ATTEMPT_CALLS: Final = 32  # concurrent API calls per JavaScript job; further ones fail
ATTEMPT_CALL_BYTES: Final = 2 * 1024 * 1024  # in a job's concurrent API calls; further ones fail
SCRIPT_JOBS: Final = (
    1_000  # unfinished jobs that JavaScript submitted, per token and node; more wait
)
SCRIPT_JOBS_PER_S: Final = 200  # submitted by JavaScript, per token and node; more wait
SCRIPT_FILES: Final = 2_000  # modules among the files of a JavaScript job; more fail the attempt
SCRIPT_FILES_BYTES: Final = 32 * 2**20  # of those modules together; more fail the attempt
SCRIPT_LOANS: Final = 4  # slots that waiting jobs release, per worker; others keep theirs
SCRIPT_NESTING: Final = 8  # extra child jobs that start while all others wait; more wait
SCRIPT_REQUESTS: Final = 64  # concurrent HTTP requests from JavaScript per node; more wait
SCRIPT_REDIRECTS: Final = 20  # per HTTP request from JavaScript; one more fails the request
SCRIPT_ANSWER_BYTES: Final = 2 * 1024 * 1024  # of a response that isn't streamed; more is an error
SCRIPT_LARGE_ANSWERS: Final = 256  # open streamed responses above that size, per node; more fail
SCRIPT_COMPRESSIONS: Final = 256  # open compression streams per JavaScript job; more fail
SCRIPT_REQUEST_MS: Final = 30_000  # the default timeout of `jobd.http.fetch`
WEBHOOK_BYTES: Final = CONTENT_BYTES - 64 * 1024  # a larger body is rejected with TooLarge (413)
WEBHOOK_WINDOW_S: Final = 300  # a timestamp that is further from now is rejected (401)
WEBHOOK_HEADER_BYTES: Final = 4 * 1024  # of headers passed to the job; the rest is left out
WEBHOOK_WAIT_MS: Final = 30_000  # a longer wait is rejected with InvalidSpec

# -- topics
PARTITIONS: Final = 4_096  # of all topics; a topic beyond that is rejected with Busy (429)
TOPIC_PARTITIONS: Final = 256  # of one topic; rejected with InvalidInput
TOPIC_REQUESTS: Final = 16_384  # in progress at one node; further ones are rejected with Busy (429)
PARTITION_PENDING_BYTES: Final = 8 * 1024 * 1024  # appended, not yet acknowledged; then Busy (429)
TOPICS_PENDING_BYTES: Final = 32 * 1024 * 1024  # unacknowledged on one node; then Busy (429)
PARTITION_WAITING_READS: Final = 4_096  # further ones are rejected with Busy (429)
TOPIC_REPEATS: Final = 16  # repeats that wait for one batch; the oldest is retried
TOPIC_IDS: Final = 16_384  # recent batches checked for repeats; older ones are appended again
PARTITION_IDS: Final = 1_024  # the minimum share of TOPIC_IDS that each partition keeps
TOPIC_CATCH_UPS: Final = 8  # partitions that one node catches up on at once; others wait
PARTITION_DAMAGED_RANGES: Final = 64  # per replica; further ones are merged into the last
TOPIC_UPKEEP_S: Final = 5  # the interval between checks for retention and compaction
TOMBSTONE_KEEP_S: Final = 24 * 3600  # then compaction removes a record without a value
TOPIC_COPIES: Final = 3  # replicas per partition; with fewer voters, each has one
TOPIC_BATCH_BYTES: Final = 1024 * 1024  # of a batch of records as it is stored; TooLarge (413)
TOPIC_REQUEST_S: Final = 15  # to wait for a partition's owner; then the request fails (503)
TOPIC_WAIT_S: Final = 60  # a read that waits this long for a record returns empty
TOPIC_DESCRIBE_S: Final = 1  # a partition that takes longer to respond shows as unavailable
TOPIC_PAGE_RECORDS: Final = 2_000  # of a page of records as JSON; a larger `limit` is rejected
TAILED_PARTITIONS: Final = 2_048  # followed by tails on one node; further tails get Busy (429)
TOPICS_DISK_PERCENT: Final = 50  # of the data's file system for topics; then producing is rejected

# -- the logs of topics on disk
TOPIC_BATCH_RECORDS: Final = 10_000  # in a batch; more are rejected with TooLarge (413)
TOPIC_BATCH_HEADERS: Final = 50_000  # of all records of a batch; more are rejected with TooLarge
TOPIC_UNPACKED_BYTES: Final = 4 * 1024 * 1024  # of a compressed batch's records; TooLarge (413)
TOPIC_JOURNAL_BYTES: Final = 128 * 1024 * 1024  # of each of two journals; then the other is reused
TOPIC_JOURNAL_SPARE_BYTES: Final = 1024 * 1024  # of a journal, for changes without records
TOPIC_SEGMENT_BYTES: Final = 64 * 1024 * 1024  # a new segment is started
TOPIC_SEGMENT_BATCHES: Final = 32_768  # in a segment; a new one is started
TOPIC_SEGMENT_S: Final = 24 * 3600  # since a segment's first batch; a new one is started
TOPIC_OPEN_FILES: Final = 128  # for writing, and for reading; the least recently used is closed
TOPIC_COMPACTION_KEYS: Final = 250_000  # per compaction pass; the rest waits for the next pass

# -- consumer jobs
CONSUMER_BATCH_RECORDS: Final = 10_000  # a larger `batch_size` is rejected with InvalidSpec
CONSUMER_BATCH_BYTES: Final = 1024 * 1024  # per job, but at least one record; the rest waits
CONSUMER_INPUT_BYTES: Final = 5 * 512 * 1024  # a batch as JSON; the attempt fails with `spawn`
CONSUMER_CONCURRENCY: Final = 32  # jobs at a time for a partition; rejected with InvalidSpec
CONSUMER_KEEP_S: Final = 300  # a batch's job is evicted this long after it succeeds

# -- consumer groups
GROUPS: Final = 10_000  # of all topics; a group beyond that is rejected with Busy (429)
CURSORS: Final = 100_000  # one per group and partition; further groups get Busy
GROUP_MEMBERS: Final = 256  # of one group; a further one is rejected with Conflict (409)
GROUP_IDLE_S: Final = 30 * 24 * 3600  # a client group without members for this long is deleted
MEMBER_TIMEOUT_S: Final = 600  # the longest lease that a member may ask for; InvalidInput
GROUPS_IN_METRICS: Final = 1_000  # per node; the groups with the least lag are left out
CONSUMER_PREFETCH_BYTES: Final = 8 * 1024 * 1024  # fetched but unread; fetching then pauses

# -- the listener for Kafka clients
KAFKA_CONNECTIONS: Final = 2_000  # that have logged in; a further one is closed
KAFKA_STRANGERS: Final = 128  # not logged in; a further one ends the oldest of the busiest address
KAFKA_LOGIN_S: Final = 10  # to log in; then the connection is closed
KAFKA_LOGIN_REQUESTS: Final = 8  # before the login; then the connection is closed
KAFKA_LOGIN_BYTES: Final = 4_096  # of a request before the login; the connection is closed
KAFKA_REQUEST_BYTES: Final = 16 * 1024 * 1024  # of a request; the connection is closed
KAFKA_REQUEST_ITEMS: Final = 10_000  # in all arrays of a request; the connection is closed
KAFKA_PENDING_BYTES: Final = 128 * 1024 * 1024  # of all requests in progress; further ones wait
KAFKA_PIPELINE: Final = 32  # unanswered requests of a connection; further ones wait
KAFKA_IDLE_S: Final = 600  # without a request; then the connection is closed
KAFKA_FETCH_BYTES: Final = 8 * 1024 * 1024  # of a response; the rest follows in the next one
KAFKA_WATCHED_PARTITIONS: Final = 8_192  # that fetches wait for; further ones are polled
KAFKA_SUBSCRIBED_TOPICS: Final = 256  # of a group member; it can't join with more
KAFKA_OFFSET_METADATA_BYTES: Final = 256  # committed with an offset; the commit is rejected

# -- job logs
LOG_LINE_BYTES: Final = 256 * 1024  # a longer line is cut into pieces, marked as such
LOG_ATTEMPT_BYTES: Final = 256 * 1024 * 1024  # the middle is dropped; a marker says how much
LOG_CHUNK_BYTES: Final = 256 * 1024  # a new chunk file is started
LOG_PAGE_BYTES: Final = 1024 * 1024  # a page of a log ends early and says where to continue
LOG_SEARCH_LINES: Final = 100_000  # searched by one request, which then says where to continue
LOG_TAIL_LINES: Final = 5_000  # a larger `tail` is rejected
LOG_KEEP_BYTES: Final = 4 * 1024 * 1024 * 1024  # the oldest job logs are deleted
LOG_KEEP_S: Final = 7 * 24 * 3600  # older job logs are deleted
ARTIFACT_KEEP_S: Final = LOG_KEEP_S  # then the artifact is deleted
ARTIFACT_KEEP_BYTES: Final = (
    4 * 1024 * 1024 * 1024
)  # the oldest are deleted, but none within TERMINAL_KEEP_S
UNCOPIED_RESULTS: Final = 100_000  # logs and outputs that wait for a voter; the oldest get no copy
PARTIAL_COPY_KEEP_S: Final = 24 * 3600  # then a voter deletes a copy that was cut short

# -- the files of jobs
FILE_SOURCES: Final = 100  # entries in a job's `files`; rejected with InvalidSpec
ARTIFACT_PATTERNS: Final = 64  # entries in a job's `artifacts`; rejected with InvalidSpec
RESULTS: Final = 20_000  # jobs and tasks whose artifacts are kept; the oldest jobs lose theirs
UNCOLLECTED_KEEP_S: Final = 24 * 3600  # then a directory with uncollected artifacts is deleted
DOWNLOAD_REDIRECTS: Final = 10  # of a URL in `files`; then the attempt fails

# -- file sets
FILE_CHUNK_BYTES: Final = 1024 * 1024  # a larger file is split into several chunks
FILE_PATH_BYTES: Final = 1024  # of a path or a link's target; rejected with InvalidInput
FILE_SET_ENTRIES: Final = 100_000  # files, folders and links in a set; TooLarge (413)
FILE_SET_BYTES: Final = 256 * 1024 * 1024 * 1024  # of the files in a set; TooLarge (413)
FILE_LISTING_BYTES: Final = 16 * 1024 * 1024  # of a set's paths and digests; TooLarge (413)
FILE_SETS: Final = 100_000  # in the cluster; further ones are rejected with Busy (429)
FILE_SET_KEEP_S: Final = 24 * 3600  # a set that nothing refers to is then deleted
FILE_UPLOAD_KEEP_S: Final = 3600  # an interrupted transfer can resume until its chunks are deleted
FILE_PIN_S: Final = 600  # a set that was stored or fetched this recently isn't evicted
FILE_PINS: Final = 10_000  # unfinished transfers on one node; further ones get Busy (429)
FILE_ARCHIVES: Final = 4  # concurrent uploads of tar archives per node; more get Busy (429)
FILE_MISSING: Final = 8_192  # missing chunks in one response; the next response has the rest
FILE_SILENT_S: Final = 600  # a transfer between nodes that makes no progress for this long fails
FILES_DISK_PERCENT: Final = 50  # of the data's file system for file sets; then sets are evicted

# -- containers
IMAGE_KEEP_S: Final = 14 * 24 * 3600  # an image that JobD pulled is deleted if unused this long

# -- pools
POOLS: Final = 16  # in a node's configuration; more stop its start
POOL_SLOTS: Final = 10_000  # attempts handed over to one pool; a larger setting stops the start
POOL_TEXT_CHARS: Final = 1_000  # of a pool's problem, or of why an attempt waits; the rest is cut
KUBERNETES_REQUESTS: Final = 16  # at once to a pool's API server; the rest wait
KUBERNETES_TRANSFERS: Final = 16  # copies into or out of a pool's Pods at once; the rest wait
KUBERNETES_LOG_STREAMS: Final = 128  # logs of a pool that are followed; the rest are polled

# -- history
HISTORY_BATCH_ROWS: Final = 5_000  # the rest goes with the next batch
HISTORY_BATCH_BYTES: Final = 1024 * 1024  # the rest goes with the next batch
HISTORY_WAIT_JOBS: Final = (
    60_000  # finished jobs kept while the history is down; more are not recorded
)
HISTORY_WAIT_RUNS: Final = 15_000  # the same, for finished runs
HISTORY_WAIT_STEPS: Final = 150_000  # the same, for the steps of finished runs
QUERY_ROWS: Final = 10_000  # per result; the rest is dropped and `truncated` is set
QUERY_BYTES: Final = 1024 * 1024  # per result; the rest is dropped and `truncated` is set
QUERY_S: Final = 60  # a longer timeout is rejected
QUERY_SQL_BYTES: Final = 64 * 1024  # rejected with TooLarge
QUERIES_WAITING: Final = 16  # further queries fail with MailboxFull
HISTORY_MEMORY_MIB: Final = 128  # memory of the database; a query that needs more fails
HISTORY_PROCESS_MIB: Final = 768  # memory of its process; a request that needs more fails
HISTORY_SPILL_BYTES: Final = 1024 * 1024 * 1024  # of queries on disk; a query over it fails
HISTORY_KEEP_BYTES: Final = 10 * 1024 * 1024 * 1024  # the oldest days are deleted

# -- audit
AUDIT_QUEUE: Final = 10_000  # records not yet written; further changes are rejected with Busy
AUDIT_REFUSALS: Final = 60  # kinds of rejection recorded per ten minutes; others are combined
AUDIT_FREQUENT: Final = 1_000  # the same, for counted actions such as producing to a topic
AUDIT_SEGMENT_BYTES: Final = 4 * 1024 * 1024  # a new segment is started
AUDIT_KEEP_BYTES: Final = 1024 * 1024 * 1024  # the oldest segment is deleted, which is recorded
AUDIT_KEEP_S: Final = 365 * 24 * 3600  # older segments are deleted, which is recorded

DISK_LOGS_PERCENT: Final = 85  # disk usage above which the oldest job logs are deleted
DISK_PERCENT: Final = 95  # disk usage above which new work is rejected (ReadOnly)

# -- the API
BODY_BYTES: Final = SPEC_FILE_BYTES  # a larger request body is rejected (413)
BODIES_BYTES: Final = 256 * 1024 * 1024  # of all requests in progress; further ones get Busy (429)
OPEN_FILES: Final = 16_384  # the node's own limit, if the hard limit allows; jobs are unaffected
HTTP_CONNECTIONS: Final = 6_000  # at most 500 below the open-file limit; more get 503
TLS_CONNECTIONS: Final = 1_000  # to `http.public`, or fewer if open files are scarce; more get 503
TLS_HANDSHAKES: Final = 128  # at a time; a further one ends the oldest of the busiest address
TLS_HANDSHAKE_S: Final = 10  # to complete a TLS handshake; then the connection is closed
HEAD_TIMEOUT_S: Final = 10  # to send a request's headers; then the connection is closed
LOG_REPEATS: Final = 60  # similar log lines per minute; more are suppressed and counted
NODE_LOG_BYTES: Final = 2 * 1024 * 1024  # of a node's own log on disk; the older half is deleted
NODE_LOG_LINE_BYTES: Final = 8 * 1024  # a longer message is cut there; stderr has all of it
NODE_LOG_WAITING: Final = 1_000  # messages that wait for the disk; further ones go only to stderr
NODE_LOG_LINES: Final = 1_000  # messages in one response; a larger `limit` is rejected
DOCTOR_S: Final = 45  # for the checks of a node's doctor; then the request fails (503)
BODY_TIMEOUT_S: Final = 30  # of a request's body; then Busy (429)
STALLED_S: Final = 60  # a client that reads nothing for this long is disconnected
REQUESTS_PER_S: Final = 5_000  # of a token, or of an address without one; then Busy (429)
REQUESTS_BURST: Final = 10_000  # requests allowed at once after a pause
REFUSED_PER_S: Final = 5  # invalid-token requests per address get 401; more get Busy (429)
REFUSED_BURST: Final = 50  # invalid-token requests allowed at once after a pause
STRANGER_CATCH_UP_MS: Final = 50  # between catch-ups for unknown tokens; the caller waits
SPANS_WAITING: Final = 8_192  # for the OTLP endpoint; more are dropped and counted
SSE_STREAMS: Final = 5_000  # a further stream is rejected with Busy (429)
DOOR_REQUESTS: Final = 8_192  # concurrent client library requests; more are rejected with Busy
CHANGED_ROWS: Final = 200  # jobs and runs per item of /changes, which flags any overflow
SUMMARY_STEPS: Final = 1_000  # time steps in a job summary; more are rejected
SERIES_KEEP_S: Final = 24 * 3600  # older samples of the load are dropped
TAIL_EVENTS: Final = 256  # a slower listener continues from the event log
LIST_ITEMS: Final = 500  # a larger `limit` is rejected
WAIT_S: Final = 60  # a longer `wait` is rejected
