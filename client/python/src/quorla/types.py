"""The JSON types of the HTTP API. Generated from its OpenAPI document by `make python-types`: do not edit.

Times are milliseconds since 1970. `None` means that a value is unknown or does not exist. Newer nodes may send more
fields.
"""

from __future__ import annotations

from typing import Any, TypedDict

from quorla.payload import Payload


class JobView(TypedDict):
    """A job in full."""

    attempts: list[AttemptView]
    """The latest attempts, oldest first."""
    attempts_total: int
    """How many attempts it had."""
    cached_from: str | None
    """The job whose result and files it has taken from the cache, in place of running. That job may have expired."""
    cached_tasks: int | None
    """For an array with a cache time: how many of its tasks the cache has answered."""
    command: list[str]
    """The program and its arguments."""
    continued_as: str | None
    """The job that continues this one."""
    continues: str | None
    """The job that this one continues."""
    cost: Cost | None
    """What all its attempts, steps and tasks have spent."""
    ended_ms: int | None
    """When it ended."""
    failure: dict[str, Any] | None
    """Why it has ended without success, or why it backs off."""
    function: Function | None
    """The function that it calls. `command` then has the function's name."""
    has_reused_turns: bool
    """Whether its agent got a recorded answer of a model, although the instructions or the tools had changed."""
    id: str
    """Its id."""
    kept_failures: list[str]
    """Failed steps that it has acted on, and that a retry does not run again. Set where a job without success is
    looked up.
    """
    labels: dict[str, str]
    """The user's labels."""
    left_out_steps: list[str]
    """Recorded steps that its last attempt has not requested. Set where a job is looked up."""
    masked: list[str]
    """The parts of its latest attempt that contained a secret, and were changed by masking."""
    name: str
    """Its name."""
    node: str | None
    """The node of its latest attempt."""
    not_cached: str | None
    """Why its result was not put into the cache, although it has a cache time."""
    origin: dict[str, Any] | None
    """The definition that created it."""
    paused: dict[str, Any] | None
    """Who paused it, while it has not ended."""
    phase: str | None
    """Its phase, if there is one that refines its state."""
    priority: int
    """Its priority."""
    progress: Progress | None
    """For a call: the progress that it has reported last, in any of its listed attempts. It stays after the end."""
    question: dict[str, Any] | None
    """Set if it is a question."""
    queue: str
    """Its queue."""
    reason: str | None
    """The reason for that state, if there is one."""
    replaced_by: str | None
    """The later job with the same key that took its place, by debounce or `replace`."""
    result: Payload | None
    """The function's result, once it has succeeded. The libraries write it as JSON."""
    retry_of: str | None
    """The ended job that this one repeats."""
    run_steps: list[RunStepView]
    """If it is a run of a definition with steps: all of them, in order."""
    saved: dict[str, Any] | None
    """The file sets that its latest attempt has left behind."""
    started_ms: int | None
    """When its latest attempt was assigned."""
    state: str
    """Its state."""
    step_of: str | None
    """If it is a step: the job that requested it."""
    steps: int
    """How many steps it has requested."""
    submitted_by: str | None
    """Who submitted it: a name, or the fingerprint of a key. Set where a job is looked up or explained, and in its
    history.
    """
    submitted_ms: int
    """When it was accepted."""
    tasks: dict[str, int] | None
    """For an array: its tasks by state."""
    team: str | None
    """Its team. None: `default`."""
    terms: dict[str, Any] | None
    """Its other settings. `None` if they are no longer kept."""
    trace: TraceView | None
    """Its trace, if the cluster sends spans or its caller has named a parent."""
    until_ms: int | None
    """If it is delayed or backing off: until when."""
    workspace: dict[str, Any] | None
    """The versions of its workspace, if it has one."""


class JobSummary(TypedDict):
    """A job as a row of a list."""

    attempt_ended_ms: int | None
    """When its latest attempt ended."""
    attempts: int
    """How many attempts it had."""
    due: str | None
    """For a run with a due time: that time in the zone of its schedule, as in RFC 3339."""
    ended_ms: int | None
    """When it ended."""
    exit_code: int | None
    """The exit code of its latest attempt."""
    id: str
    """Its id."""
    name: str
    """Its name."""
    node: str | None
    """The node of its latest attempt."""
    outcome: str | None
    """The state or outcome of its latest attempt."""
    paused: bool
    """Whether it is paused. False once it has ended."""
    phase: str | None
    """Its phase, if there is one that refines its state."""
    priority: int
    """Its priority."""
    queue: str
    """Its queue."""
    started_ms: int | None
    """When its latest attempt was assigned."""
    state: str
    """Its state."""
    step_of: str | None
    """If it is a step: the job that requested it."""
    submitted_ms: int
    """When it was accepted."""
    tasks: dict[str, int] | None
    """For an array: its tasks by state."""
    team: str | None
    """Its team. None: `default`."""


class StepRun(TypedDict):
    """The state of a step."""

    job: JobView
    """Its job. With `must_wait`, it may be another job that must end first: the one that it replaces, or that one's
    undo.
    """
    must_wait: bool
    """Whether the attempt should end and let its job wait, because the step has not ended."""
    output: dict[str, Any] | None
    """Standard output, if it has succeeded: the result of a function, what a command printed, or the answer to a
    question.
    """
    replayed: bool
    """Whether the step was recorded before this request."""


class AttemptView(TypedDict):
    """One attempt of a job. Times are milliseconds since 1970 of the cluster's clock."""

    assigned_ms: int
    """When it was assigned."""
    budget_met: dict[str, Any] | None
    """The last budget that had no room for one of its requests."""
    cost: Cost | None
    """What it has spent, with the steps that spent while it was the latest attempt."""
    ended_ms: int | None
    """When it ended."""
    exit_code: int | None
    """The command's exit code."""
    fence: int
    """The fence, which strictly increases over the attempts of a job."""
    network: NetworkUse | None
    """With a list of hosts: its traffic, and the connections that were refused. While it runs, only a request for
    this one job has it.
    """
    node: str
    """The node's name."""
    number: int
    """1 for the first."""
    outcome: str
    """Its state or outcome."""
    progress: Progress | None
    """For a call of a function: the progress that it last reported."""
    reason: str | None
    """Further details about the outcome."""
    resumes: bool
    """Whether it continues a call that waited for a step. The output of the attempt before still counts."""
    saved: dict[str, Any] | None
    """The file sets that it has left behind."""
    signal: int | None
    """The signal that ended it."""
    usage: dict[str, int] | None
    """The resources that it used, if the node could measure them."""


class NetworkUse(TypedDict):
    """The traffic of an attempt with a list of hosts. Requests to the cluster don't count."""

    connections: int
    """Connections that were made."""
    received_bytes: int
    """Bytes from them."""
    refusals: int
    """Connections that were refused."""
    refused: list[RefusedHost]
    """The first 16 hosts among those."""
    sent_bytes: int
    """Bytes to these hosts."""


class RefusedHost(TypedDict):
    """Connections to one host that were refused for one reason."""

    address: str | None
    """For `private_address`: the address to which the name leads."""
    count: int
    """How many."""
    host: str
    """The host, as an entry of `network` would name it. Empty for `too_many_connections`."""
    reason: str
    """Why."""


class Progress(TypedDict):
    """A progress report."""

    message: str
    """A short message for people; at most 256 bytes."""
    permille: int | None
    """Thousandths that are done, if known."""


class Function(TypedDict):
    """A function, as jobs name it and workers offer it."""

    name: str
    """Its name: letters, digits and `. _ -`."""
    version: str | None
    """Its version, written in the same way. A job without one takes any."""


class EventView(TypedDict):
    """One event: of a job, or of the cluster."""

    at_ms: int
    """When, in milliseconds since 1970 of the cluster's clock."""
    attempt: int | None
    """The attempt that it is about."""
    detail: str
    """Further details, for people."""
    exit_code: int | None
    """The exit code that the attempt ended with."""
    fence: int | None
    """The fence of that attempt."""
    job: str | None
    """The job that it is about."""
    kind: str
    """Its kind, as a stable name in snake case and past tense: `job_submitted`, `attempt_assigned`."""
    node: str | None
    """The node that it is about."""
    queue: str | None
    """The queue that it is about."""
    sequence: int
    """Its position in the cluster's event stream."""
    team: str | None
    """The team of its job or queue. None: `default`, or it is about the cluster."""
    until_ms: int | None
    """Until when the job waits, in milliseconds since 1970."""


class QueueView(TypedDict):
    """A queue that has jobs that have not ended, or is paused. Tasks of arrays count as jobs."""

    delayed: int
    """Jobs that wait for a time, for their steps or for other jobs."""
    fair_by: str | None
    """The label by which it is shared fairly."""
    flow: dict[str, Any] | None
    """Its recent throughput. `None` if the answering node is not the leader."""
    held: int
    """Jobs that are paused themselves, or by their array."""
    limits: dict[str, Any]
    """Its rate and concurrency limits."""
    name: str
    """Its name."""
    oldest_unsought: bool
    """True if `oldest_waiting_ms` was not looked up, because the jobs of all queues have too many different
    requirements.
    """
    oldest_waiting_ms: int | None
    """When the oldest job that waits for a node was accepted. `None` if no job waits."""
    paused: dict[str, Any] | None
    """Who paused it, if it is paused."""
    retention_ms: int | None
    """For how many milliseconds its ended jobs are kept, if that is not `retention.hot`."""
    running: int
    """Jobs that run."""
    stopping: int
    """Jobs that are being stopped."""
    tripped: dict[str, int] | None
    """Set while its breaker has tripped."""
    waiting: int
    """Jobs that wait for a node. In a paused queue, they also wait for it to be resumed."""


class RunStepView(TypedDict):
    """A step of a run."""

    cost: Cost | None
    """What that job or array has spent."""
    job: JobSummary | None
    """Its job or array, if it has one that is still kept."""
    name: str
    """Its name."""
    reason: str | None
    """Why it is pending or skipped, or that its result is from an earlier run."""
    state: str
    """Its state."""


class DefinitionApplied(TypedDict):
    """What applying a definition did, or would do."""

    changed: bool
    """Whether that version is new."""
    name: str
    """Its name."""
    next_due_ms: int | None
    """When its schedule is due next."""
    previous: dict[str, Any] | None
    """The version that it replaces, if any."""
    update: str | None
    """For a service: the job that deploys that version, if this request has begun it, or it is still running."""
    version: int
    """Its version afterwards; 1 for a new definition."""
    versions: list[dict[str, Any]]
    """For a service: the versions on which jobs have begun, the newest first, with the times that hold afterwards."""
    warnings: list[str]
    """Problems that will keep it from working, such as a missing secret."""


class DefinitionSummary(TypedDict):
    """A definition in a list."""

    kind: str
    """What its current version defines."""
    last_run: JobSummary | None
    """Its newest run."""
    last_run_is_expired: bool
    """Whether retention has removed the job of that run, so that only its outcome is known."""
    name: str
    """Its name."""
    next_due_ms: int | None
    """When its schedule is due next."""
    on: dict[str, dict[str, Any]] | dict[str, dict[str, str]] | dict[str, str] | None
    """What starts it."""
    paused: dict[str, Any] | None
    """Set while it is paused."""
    version: int
    """Its current version."""


class EventPublished(TypedDict):
    """What an event has started."""

    leaves_steps_out: bool
    """Whether one of the first of these steps does not get it, because its job is outside of the limits of the
    publisher's token.
    """
    left_out: list[str]
    """Definitions that read the event, and got no run because they are outside of the limits of the publisher's
    token.
    """
    number: int | None
    """Its number among the kept events of its team. None if it is not kept."""
    over_quota: list[str]
    """Definitions that read the event, and got no run because their owner has used up a quota."""
    paused: list[str]
    """Definitions that read the event, and got no run because they are paused."""
    runs: list[dict[str, str]]
    """One run for each definition that reads the event."""
    waiting: int
    """How many steps were waiting for its name and key."""


class SecretView(TypedDict):
    """A secret, without its value."""

    allow: SecretUsers | None
    """Who may use it. `None`: all who may submit jobs in its team."""
    by: str
    """Who set it: the name of a token, or the fingerprint of a key."""
    changed_ms: int
    """When it was last set, in milliseconds since 1970."""
    lost: bool
    """True if the cluster was restored without the key of this secret. It must be set again."""
    name: str
    """Its name."""
    no_mask: bool
    """True if its value is not masked in the output and results of jobs."""
    version: int
    """How often it was set."""


class SecretUsers(TypedDict):
    """Who may use a secret. If both lists are empty, all who may submit jobs in its team."""

    definitions: list[str]
    """The definitions whose jobs may use it. Only administrators and the tokens below can change them to use it
    otherwise.
    """
    tokens: list[str]
    """The tokens whose jobs may use it, by their names or persons."""


class ChangedJobs(TypedDict):
    """What was done to the jobs that match."""

    jobs: list[dict[str, Any]]
    """The jobs that were changed, or would be."""
    next: str | None
    """The cursor of the next page, if more jobs may match. A page can be empty although more follow."""
    refused: list[dict[str, str]]
    """The jobs that match, but could not be changed."""


class ServiceSummary(TypedDict):
    """A service in a list."""

    name: str
    """Its name."""
    ready: int
    """How many are ready, of any version."""
    route: str | None
    """The host and path of its route, if it has one."""
    state: str
    """How it is doing."""
    update: dict[str, Any] | None
    """Its newest update, which may have ended."""
    version: int
    """The version that its instances should run."""
    wanted: int
    """How many instances it should have."""


class ServiceView(TypedDict):
    """A service in full."""

    endpoints: list[InstanceAddress]
    """The addresses of the ready instances."""
    failure: dict[str, Any] | None
    """The newest failure of an instance, while the service is stuck or after an update has failed."""
    gateways: list[dict[str, str]]
    """The gateways that serve routes, by the name of their node. Nodes that did not answer are left out."""
    good_version: int | None
    """The last version whose update succeeded. A rollback goes there."""
    instances: list[InstanceView]
    """Its instances, by number."""
    summary: ServiceSummary
    """Its state."""
    traffic: list[dict[str, Any]]
    """The responses that those gateways gave for it in the last hour, the oldest first. Minutes without any are left
    out.
    """
    versions: list[dict[str, Any]]
    """The versions on which jobs have begun and not ended, the newest first."""
    why: str
    """Why that many instances are wanted, in a sentence."""


class ServiceChanged(TypedDict):
    """A service after `scale`, `restart` or `move`."""

    service: ServiceSummary
    """Its state."""
    update: str | None
    """The job that restarts its instances."""


class InstanceView(TypedDict):
    """One instance of a service."""

    calls: int | None
    """The calls that its workers are running. None if it has no worker."""
    cpu_milli: int | None
    """The CPU that it uses, in thousandths of a core. None if its node did not answer."""
    job: str
    """Its job."""
    node: str | None
    """Its node, once it has one."""
    number: int
    """Its number: 2 for `web/2`."""
    port: int | None
    """Its `PORT`, once its node has reported it."""
    requests: int | None
    """The requests of gateways that it has not finished answering. None if its node did not answer."""
    started_ms: int | None
    """When it was placed on its node."""
    state: str
    """Whether it gets work."""
    version: int
    """The version that it runs."""
    why: str | None
    """While it is not ready: why its health check fails."""


class InstanceAddress(TypedDict):
    """Where a ready instance listens."""

    address: str
    """`HOST:PORT`: the host that its node advertises, and its `PORT`."""
    instance: int
    """Its number."""
    job: str
    """Its job."""
    node: str
    """Its node."""
    version: int
    """The version that it runs."""


class LoggedRequest(TypedDict):
    """One request to a service."""

    address: str
    """The address of the client."""
    at_ms: int
    """When it arrived."""
    caller: str | None
    """The user, token or job that sent it, if the route checks that."""
    code: str | None
    """The error code, if the gateway has answered itself."""
    instance: str | None
    """The job of the last instance that was tried."""
    method: str
    """Its method."""
    node: str
    """The node whose gateway it reached."""
    path: str
    """Its path, without the query and without tokens. A long one ends with `…`."""
    request_id: str
    """Its `X-Request-Id`."""
    response_us: int
    """Microseconds until the response began."""
    status: int
    """The status of its response; 499 if the client left before that."""


class JobUrl(TypedDict):
    """A URL that follows one job, and needs no token."""

    expires_ms: int
    """When it stops working."""
    path: str
    """Its path, which works at every node and every gateway. Give this to a page that a gateway serves."""
    url: str
    """The URL at the API of the node that has signed it."""


class ModelView(TypedDict):
    """A name that requests can use."""

    name: str
    """The name."""
    providers: list[ProviderView]
    """In the order in which they are tried."""
    teams: list[str]
    """The teams that may use it; `*` stands for those that are not listed in the definition. Empty for a team's
    token.
    """


class ProviderView(TypedDict):
    """A provider of a model."""

    format: list[str]
    """The formats that it speaks. Empty for the default, which is `openai`."""
    health: ProviderHealth
    """Its health, summed over all nodes. A team's token gets only `breaker` and `retry_in_ms`."""
    model: str
    """Its own name for the model."""
    open_on: list[str]
    """The nodes whose breaker is not closed."""
    price: dict[str, str] | None
    """What a million tokens cost."""
    url: str | None
    """Its base URL. A team's token does not get it."""


class ProviderHealth(TypedDict):
    """The health of a provider. Nodes count from their start, and from each change of the provider."""

    breaker: str
    """Each node has a breaker of its own. This is the state of the one that is least closed."""
    failures: int
    """Those of them that have failed."""
    last_error: str | None
    """Why its last try has failed. None after a success."""
    retry_in_ms: int | None
    """Milliseconds until it is tried again, after its breaker has opened or it has sent `Retry-After`."""
    tries: int
    """Requests that were sent to it."""


class AuditRow(TypedDict):
    """One decision. This is also the stored form of the row."""

    action: str
    """What was done, such as `job.cancel`."""
    at_ms: int
    """When, in milliseconds since 1970 of the cluster's clock."""
    by: str | None
    """The fingerprint of the caller's token or key. `None` if the cluster itself acted."""
    by_name: str | None
    """The caller's name at that time, if the cluster knew it."""
    detail: str
    """More about it, such as the reason. Never the value of a secret."""
    hash: str
    """BLAKE3 of the hash of the row before and of all other fields, in hexadecimal."""
    sequence: int
    """Its number, from 1 on and without gaps."""
    target: str
    """What it was done to: an id or a name."""
    team: str | None
    """The team that it concerns, unless that is `default`. `detail` names it too, and the hash covers only that."""


class TeamView(TypedDict):
    """A team, with what it may use and what it uses."""

    name: str
    """Its name."""
    number: int
    """Its number, from which nodes derive the user of its processes. No other team ever has it."""
    retention: list[dict[str, Any]]
    """The limits of which its jobs with a retention take nearly all that the team may keep, or more."""
    running: int
    """Its jobs and tasks that run."""
    settings: dict[str, Any]
    """What an administrator of the cluster has set."""
    usage: dict[str, int]
    """What counts for its quotas now."""
    waiting: int
    """Its jobs and tasks that wait for a node or a worker."""


class Cost(TypedDict):
    """Money and tokens that were spent."""

    amount: str
    """The money, estimates included."""
    estimated: str
    """The part of `amount` that is a worst case, because the provider has not reported the usage, or not yet."""
    estimated_requests: int
    """Those of them whose money and tokens are a worst case."""
    input_tokens: int
    """Tokens of prompts."""
    output_tokens: int
    """Tokens of answers."""
    requests: int
    """Requests to models and other paid services."""


class CostReport(TypedDict):
    """The sums of some days."""

    by: str
    """What the rows are grouped by, such as `queue` or `label:customer`."""
    left_out: int
    """How many values have no row, because there were too many for one report. Their costs are in rows with `other`."""
    rows: list[CostRow]
    """The most expensive first; by day, if that was asked for. They add up to `total`."""
    since: str
    """The first day."""
    total: Cost
    """All that was spent on these days."""
    until: str
    """The last day."""


class CostRow(TypedDict):
    """What one queue, model, job or other value has cost."""

    cost: Cost
    """The cost."""
    day: str | None
    """The day, in a daily report."""
    name: str | None
    """If the value is the id of a job: its name."""
    other: bool
    """Whether it is the sum of all values that have no row of their own."""
    team: str | None
    """The team. Null: `default`."""
    value: str | None
    """The value. Null for costs that have none, such as those of jobs without the label, and with `other`."""


class TraceView(TypedDict):
    """The trace of a job."""

    id: str
    """Its id: 32 hexadecimal digits."""
    sampled: bool
    """Whether its spans are sent to a collector."""
    url: str | None
    """Its page, if `traces.view_url` is configured and it is sampled."""


class BudgetView(TypedDict):
    """A budget, and how much of it is spent in the current period."""

    budget: str
    """The budget."""
    fixed: bool
    """Whether an administrator of the cluster has set it, so that those of the team can't change it."""
    reserved: str
    """The part of `spent` that is the worst case of requests that have not ended, or were lost."""
    scope: str | dict[str, str] | dict[str, dict[str, str]]
    """Whose budget it is."""
    set_by: str
    """Who set it: a name, or the fingerprint of a key."""
    set_ms: int
    """When, in milliseconds since 1970."""
    spent: str
    """What is spent, also before the budget was set."""
    unassigned: str
    """Money of this period that may belong here too, but was spent while there were too many values to sum up each
    one.
    """
    until_ms: int | None
    """When the period ends, in milliseconds since 1970."""
    waiting: int
    """How many jobs wait for it."""


class ArchiveStatus(TypedDict):
    """The progress of the archive, as one node sees it."""

    error: str | None
    """Why this node can't write or read its target."""
    gap: dict[str, int] | None
    """Jobs that were removed before they were archived."""
    is_on: bool
    """Whether ended jobs are kept beyond their retention until they are archived."""
    jobs: int
    """Jobs, arrays and tasks that were archived."""
    lag_ms: int
    """For how many milliseconds the oldest of them has waited longer than `archive.every`."""
    leads: bool
    """Whether that node leads, and so writes the archive."""
    node: str
    """The node that has answered."""
    target: str | None
    """Its `archive.target`, if it has one."""
    unseen: list[dict[str, Any]]
    """Nodes whose files are missing in the target of this node."""
    waiting: int
    """Those that have ended, and are not archived yet."""


class JobValue(TypedDict):
    """The input or the result of a job. Without `value` and `file`, there is none: only a job that has succeeded has
    a result, and arrays and runs have none of their own.
    """

    bytes_omitted: int
    """Bytes before `value` that were not recorded. The result of a command is only the end of its standard output."""
    file: ValueFile | None
    """Where the value is, if it is too large for the ledger."""
    is_json: bool
    """Whether it belongs to a function, whose values are JSON."""
    job: str
    """The job."""
    state: str
    """Its state."""
    value: Payload | None
    """The value, unless it is in a file."""


class ValueFile(TypedDict):
    """The file with a large input or result."""

    bytes: int
    """Its size."""
    path: str
    """Its path in that set."""
    set: str
    """Its file set."""


class SearchPage(TypedDict):
    """What one request has found. A page without matches can have a `next`."""

    bytes_searched: int
    """Bytes that were searched for this page."""
    incomplete: str | None
    """For the first page of a search in the archive: why jobs may be missing there."""
    inputs_withheld: int
    """Inputs that were not searched, because the caller may not read them."""
    jobs_searched: int
    """Jobs whose search has ended in this page."""
    jobs_with_more: list[str]
    """Jobs that have more matching lines than were asked for."""
    matches: list[SearchMatch]
    """In the order of their jobs. The matches of a job can continue on the next page."""
    next: str | None
    """Where the search continues. `None` if all jobs have been searched."""
    outputs_expired: int
    """Attempts whose output has partly expired."""
    silent_nodes: list[SilentNode]
    """Nodes that have output of these jobs, and did not answer. The copies that they had saved were searched."""


class SearchMatch(TypedDict):
    """A line that matches."""

    attempt: int | None
    """The attempt, for output and for the error of an attempt."""
    end: int
    """The number of characters in `line` up to the end of that match."""
    job: str
    """The job or task."""
    line: str
    """The line, without escape sequences. Of a long line, the part around the match; `…` marks each cut."""
    line_number: int | None
    """1 for the first line of that part or stream. None if its beginning is no longer kept."""
    name: str
    """Its name."""
    part: str
    """The part that has the line."""
    start: int
    """The number of characters in `line` before the first match."""
    state: str
    """Its state."""
    stream: str | None
    """The stream, for output."""
    submitted_ms: int
    """When it was accepted."""
    team: str | None
    """Its team. None: `default`."""


class SilentNode(TypedDict):
    """A node whose output was not searched on that node."""

    node: str
    """Its name."""
    outputs_missing: int
    """Attempts for which the node has saved no complete copy of the output, so that matches may be missing."""
    reason: str
    """Why, such as `it is down`."""


class KeptEventView(TypedDict):
    """A published event that is kept."""

    at_ms: int
    """When it was published."""
    by: str
    """Who published it. For a webhook: who applied the definition."""
    event: str
    """Its name."""
    input: Payload | None
    """Its input, if the caller has published it or may read all inputs."""
    input_bytes: int
    """The size of its input."""
    key: str | None
    """Its key."""
    number: int
    """Its number among the events of its team, from 1."""


class EventsReplayed(TypedDict):
    """What a replay has started."""

    handled: list[int]
    """The numbers of events that got no run, because they have one of this definition that is live or has succeeded."""
    left_out: list[int]
    """The numbers of events that may not start this definition: it is outside of the limits of their publisher, or
    one of its own jobs has published them.
    """
    next: dict[str, Any] | None
    """The range for the next request, if there may be more."""
    runs: list[ReplayedEvent]
    """One for each event that got a run."""


class ReplayedEvent(TypedDict):
    """An event that a definition has got again."""

    job_id: str | None
    """Its run. None in a dry run."""
    number: int
    """Its number."""


class StepView(TypedDict):
    """A step of a job."""

    cost: Cost | None
    """What its job has spent, with its own steps."""
    count: int
    """How many steps of this name came before."""
    job: JobSummary
    """The job that does it. If it ran again, the last one."""
    kind: str
    """Where and when it runs."""
    name: str
    """Its name."""
    number: int
    """Its number among all steps of the job."""
    steps: int
    """How many steps it has itself."""
    wall_ms: int | None
    """For a local step: how long it took, in milliseconds."""


class JobExplanation(TypedDict):
    """A job with everything that decides when it runs. Times are milliseconds since 1970 of the cluster's clock."""

    ahead: dict[str, Any] | None
    """For a queued job: the jobs that are ahead of it."""
    deadlines: list[dict[str, Any]]
    """Its timeouts that are running."""
    diagnosis: Diagnosis | None
    """For a job that has failed or exceeded its deadline: where and why, and how to repeat it."""
    job: JobView
    """The job, its attempts included."""
    nodes: list[dict[str, Any]]
    """For a queued job that fits nowhere now: every node by name, with the reason."""
    now_ms: int
    """The cluster's time of this answer: the remaining time of a timeout counts from here."""
    overtaken: int
    """How often a later job was placed first, while this one would have fitted on some node."""
    queue_paused: dict[str, Any] | None
    """Who paused its queue, while it has not ended."""
    reserved_node: str | None
    """The node that is kept free for it."""
    since_ms: int | None
    """When it entered its state, if known."""
    why: str
    """The reason for its state, in a sentence."""


class Diagnosis(TypedDict):
    """What a person needs to act on a failure."""

    command: str | None
    """The command line that repeats the work, if it can be repeated."""
    due: str | None
    """The due time of its run, in the time zone of the schedule, as in RFC 3339."""
    error: str | None
    """The last line of its standard error, the error of its function, or else the reason for its end."""
    item: str | None
    """If that is a task: its item, or its index."""
    job: str
    """Where the failure began: the job itself, or the first of its steps or tasks that has failed."""


class JobHistory(TypedDict):
    """A job with its events, oldest first."""

    events: list[EventView]
    """Its events that have not expired."""
    incomplete: bool
    """Whether older events have expired or newer ones exceed the page."""
    job: JobView
    """The job, its attempts included."""
    notification: dict[str, Any] | None
    """Its notification, if it has `notify` and has ended."""


class ArrayView(TypedDict):
    """An array with its tasks counted. Times are milliseconds since 1970 of the cluster's clock."""

    command: list[str]
    """The command before `{}` was replaced."""
    cost: Cost | None
    """What its tasks have spent."""
    ended_ms: int | None
    """When its last task ended."""
    first: int
    """The index of its first task."""
    has_items: bool
    """Whether each task has an item."""
    id: str
    """Its id."""
    labels: dict[str, str]
    """The user's labels."""
    last: int
    """The index of its last task. A retry may have gaps between `first` and `last`."""
    name: str
    """Its name."""
    now_ms: int
    """The cluster's time of this answer."""
    paused: dict[str, Any] | None
    """Who paused it, while it has not ended."""
    priority: int
    """Its priority."""
    queue: str
    """Its queue."""
    reason: str | None
    """The reason for that state, if there is one."""
    retry_of: str | None
    """The ended array whose tasks it repeats."""
    running_max: int | None
    """Tasks that may run at once."""
    state: str
    """Its state. Once it has ended, this is the worst state of its tasks."""
    submitted_by: str | None
    """Who submitted it: a name, or the fingerprint of a key."""
    submitted_ms: int
    """When it was accepted."""
    tasks: dict[str, int]
    """Its tasks by state."""
    team: str | None
    """Its team. None: `default`."""
    until_ms: int | None
    """If it is delayed: until when."""


class Stuck(TypedDict):
    """The jobs that can't continue until a person acts. Jobs that wait for their turn, a slot or a limit are not
    stuck.
    """

    groups: list[dict[str, Any]]
    """One for each reason and queue, the oldest first; at most 50."""
    more: bool
    """Whether there may be further groups."""
    now_ms: int
    """The cluster's time of this answer, in milliseconds since 1970."""


class ClusterStatus(TypedDict):
    """The cluster as the answering node sees it."""

    answered_by: str
    """The node that answered."""
    applied_index: int
    """The last index that the answering node applied."""
    cluster_id: str
    """The cluster's id."""
    cluster_name: str
    """The cluster's name."""
    content_hash: dict[str, Any] | None
    """The content hash that the answering node computed last."""
    encryption_key: str | None
    """The fingerprint of the operator's key that opens the cluster's data. Not set if it is not encrypted."""
    jobs_live: int
    """Jobs that have not ended."""
    leader: str | None
    """The leader's name, if one is known."""
    needs: dict[str, int]
    """The versions that a node's program must support to join."""
    nodes: list[NodeView]
    """Every node, by name."""
    takeover: dict[str, Any] | None
    """Set if another cluster has taken this one's place. This one then accepts and starts no jobs."""
    term: int
    """Its Raft term."""


class DefinitionHistory(TypedDict):
    """A page of the history of a definition."""

    expired_runs: list[dict[str, Any]]
    """The outcomes of the last 10 runs whose jobs retention has removed, the newest first. Only the last page has
    them.
    """
    next: str | None
    """Where the next page begins, if there are more runs."""
    notes: list[dict[str, Any]]
    """The last 100 other things that happened to it, the newest first. Only the first page has them."""
    runs: list[dict[str, Any]]
    """Its runs, the newest first; at most 500."""


class DefinitionView(TypedDict):
    """One version of a definition in full."""

    applied_by: str
    """Who applied it: the name of a token, or the fingerprint of a key."""
    applied_ms: int
    """When it was applied."""
    declared_by: str | None
    """The service whose workers declare it, if it is the schedule of a function."""
    definition: dict[str, Any]
    """Its content."""
    needed_by: list[str]
    """For a service: the first 100 definitions whose `needs` name it, or a function that nothing else offers."""
    summary: DefinitionSummary
    """The current state of the definition."""
    version: int
    """The version that is shown."""
    warnings: list[str]
    """Problems that will keep it from working, such as a missing secret."""


class DueTimes(TypedDict):
    """The next due times of a schedule."""

    times: list[DueTime]
    """The earliest first. For a paused definition: as if it were resumed now."""
    timezone: str
    """The time zone of the schedule."""


class DueTime(TypedDict):
    """A due time of a schedule."""

    due_ms: int
    """The time."""
    local: str
    """The same in the schedule's time zone, as in RFC 3339."""
    remark: str | None
    """What is unusual about it, if the clocks change then."""


class Erasure(TypedDict):
    """An erasure, and how far it is."""

    archive_batches: list[str]
    """The first files of the archive that keep its jobs. A folder stands for batches that could not be listed."""
    backups_until_ms: int | None
    """Until when scheduled backups keep the data. Null if the node that answers has no `backup.target`."""
    began_ms: int
    """When it began, in milliseconds since 1970."""
    by: str
    """Who began it."""
    counts: ErasureCounts
    """What it found when it began."""
    id: str | None
    """Its id. A dry run has none."""
    nodes: list[str]
    """The nodes that have not yet removed the bytes from their disks."""
    removed_ms: int | None
    """When the ledger had none of its data left."""
    state: str
    """How far it is."""
    waits_for: list[str]
    """The first jobs that must end before it can finish."""


class ErasureCounts(TypedDict):
    """What an erasure removes."""

    archive_batches: int
    """Files of the archive that keep the jobs."""
    cached_results: int
    """Cached results."""
    cost_sums: int
    """Sums of costs that stay without their label, key or job."""
    events: int
    """Kept events."""
    file_names: int
    """Names of file sets."""
    file_sets: int
    """File sets that nothing else needs."""
    jobs: int
    """Jobs, arrays and runs, with their inputs, results and output."""
    live_jobs: int
    """Those of them that have not ended."""
    states: int
    """States of functions, each with all its versions."""
    states_kept: int
    """States that stay, although the jobs have used them. Only their key removes them."""
    steps: int
    """Their steps, among them requests to models."""


class FunctionSummary(TypedDict):
    """A function as a row of a list."""

    description: str | None
    """The first line of the newest description."""
    name: str
    """Its name."""
    versions: list[str | None]
    """The versions that are described, the newest first, and then others that workers offer. Null stands for no
    version.
    """
    workers: int
    """How many workers offer it now."""


class FunctionView(TypedDict):
    """A function in full."""

    name: str
    """Its name."""
    versions: list[dict[str, Any]]
    """Its descriptions, the newest first. Calls that name no version get the defaults of the first one."""
    workers: list[str]
    """The names of the workers that offer it now."""


class KeySummary(TypedDict):
    """A key in a list."""

    calls: int
    """Calls that are kept, whether they have ended or not."""
    changed_ms: int | None
    """When the state was last changed, in milliseconds since 1970."""
    function: str
    """The function."""
    key: str
    """The key."""
    queue: str
    """The queue of the calls."""
    running: str | None
    """The call that has begun and not ended, if there is one."""
    state_bytes: int | None
    """Bytes of the state, if there is one."""


class KeyView(TypedDict):
    """A key in full."""

    agent: KeySummary
    """As in a list."""
    newest: list[JobSummary]
    """The newest calls first, at most 50."""
    versions: list[dict[str, Any]]
    """The versions of the state that are kept, the newest first."""


class NodeDetail(TypedDict):
    """One node in full."""

    attempts: int
    """Attempts that hold resources there."""
    capacity: dict[str, int]
    """Its total resources."""
    epoch: int
    """Its latest epoch. Each start of its process begins a new one."""
    fits: dict[str, int] | None
    """The largest job that it could take now. `None` if it has no free slot, or takes no work, for example because
    its disk is low.
    """
    free: dict[str, int]
    """Its free resources."""
    lease: bool
    """Whether that epoch's lease holds."""
    next: int | None
    """`after` of the next page. `None` if this is the last page."""
    node: NodeView
    """What a list shows of it."""
    now_ms: int
    """The cluster's time of this answer, in milliseconds since 1970."""
    operator_labels: dict[str, str]
    """The labels that operators set."""
    registered_labels: dict[str, str]
    """The labels that it registered, from its configuration and its capabilities."""
    registered_ms: int
    """When that epoch began, in milliseconds since 1970."""
    reserved_for: str | None
    """The job that it is reserved for. Other jobs get its free resources only if they are ahead of that job."""
    running: list[dict[str, Any]]
    """A page of these attempts, oldest first."""
    state: str
    """Whether it takes work."""
    used: dict[str, int]
    """The resources that attempts hold."""


class NodeView(TypedDict):
    """One node."""

    address: str | None
    """Where clients reach it."""
    applied_index: int | None
    """Log index: the last applied entry for the node that answers, and the last replicated entry for other nodes."""
    command_version: int | None
    """The newest version of commands that it knows."""
    counted_resources: dict[str, int]
    """Counted resources in all, such as GPUs."""
    counted_resources_free: dict[str, int]
    """Those of them that no attempt has."""
    cpu_milli_total: int
    """CPU in all, in thousandths."""
    disk: str
    """The free space on its disk, as it last reported."""
    drain: dict[str, Any] | None
    """Its drain, if it is draining."""
    draining: bool
    """Whether it takes no new work."""
    encryption: dict[str, Any] | None
    """How far it is with encryption at rest. Not set if it has no key, or has not answered."""
    http_address: str | None
    """Where its HTTP server is."""
    key: str
    """Its key's fingerprint: SHA-256 of the public key, in hexadecimal. This is its identity."""
    labels: dict[str, str]
    """Its effective labels: its own, overridden by those that operators set."""
    lag: int | None
    """Log entries that it is behind the leader. Only the leader knows this, once the node has answered it."""
    lends_its_user: bool
    """Whether jobs of `default` that name no user run as the node's own, and so can read its keys."""
    memory_bytes_total: int
    """Memory in all, in bytes."""
    name: str
    """Its name."""
    raft_id: int | None
    """The id of its storage in Raft."""
    reachable: bool
    """Whether gossip shows it as live to the node that answered. A hint, and decides nothing."""
    role: str
    """Its role."""
    rss_bytes: int | None
    """Resident memory of its processes, in bytes."""
    slots_total: int
    """Slots in all."""
    slots_used: int
    """Slots that attempts hold."""
    stopping: bool
    """Whether it is shutting down: it gets no new jobs, and its process ends once its running jobs have ended or
    moved.
    """
    unreachable_ms: int | None
    """For how many milliseconds it has been unreachable, if the answering node has seen it before."""
    version: str | None
    """The version that it runs."""


class NodeWork(TypedDict):
    """The attempts on a node, and its drain."""

    attempts: int
    """Attempts that hold resources there."""
    drain: dict[str, Any] | None
    """Its drain, if it is draining."""
    draining: bool
    """Whether it takes no new work."""
    jobs: list[str]
    """Their jobs, oldest attempt first."""
    node: str
    """The node's name."""


class SessionView(TypedDict):
    """A session that has not ended."""

    id: str
    """Its job."""
    name: str
    """The job's name."""
    node: str | None
    """The node that runs it."""
    resumes: bool
    """Whether it has a `resume` command."""
    state: str
    """The job's state."""
    submitted_by: str
    """Who submitted it: a name, or the fingerprint of a key."""
    submitted_ms: int
    """When it was submitted, in milliseconds since 1970."""
    team: str | None
    """Its team. None: `default`."""
    terminal: dict[str, Any] | None
    """What its node says; none if it does not run, or if the node does not answer."""


class WorkerView(TypedDict):
    """A worker as others see it."""

    closing: bool
    """Whether it is closing, and takes no new calls."""
    functions: list[Function]
    """The functions that it offers."""
    labels: dict[str, str]
    """Its labels."""
    name: str
    """Its name."""
    node: str
    """The node that it is connected to."""
    running: int
    """Calls that it is running."""
    since_ms: int
    """When it registered, in milliseconds since 1970."""
    slots: int
    """Calls that it takes at once."""
    team: str | None
    """Its team. None: `default`."""


class Options(TypedDict, total=False):
    """Options of a job: the fields that are given as in JSON. `docs/reference/jobs.md` explains them."""

    after: list[dict[str, str]]
    """Jobs and arrays that must end before it starts, at most 100. If one ends in another way, this job is skipped:
    its state becomes `cancelled`, and its `phase` says `skipped`. Default: none.
    """
    allow_functions: list[str]
    """With the network `cluster` or a list of hosts: the functions that it may call as steps. Default: none."""
    anthropic: bool
    """Sets `ANTHROPIC_BASE_URL` and `ANTHROPIC_API_KEY`, so that Anthropic's clients use the models of the cluster.
    Default: false.
    """
    cache_ms: int
    """If an equal job has succeeded within this many milliseconds, its result and files are the answer, and nothing
    runs. Equal jobs at the same time run once. 0: no cache. Default: that of the function, or none.
    """
    constraints: list[dict[str, Any]]
    """Which nodes may run it, by their labels; all must hold. Default: any node."""
    context: dict[str, str]
    """Texts that its function and its steps get beside the input, such as the id of a request; at most 8 KiB. They
    don't make two jobs or steps differ. Default: none.
    """
    counted_resources: dict[str, int]
    """Counted resources that it takes while it runs, such as `{\"gpu\": 1}`. Default: none."""
    debounce_ms: int
    """Debounces it: it waits this many milliseconds, and is cancelled if a debounced job with the same queue, name
    and `key` arrives before it has started. Default: none.
    """
    env: dict[str, str]
    """Environment variables, added to PATH, HOME, LANG and the `QUORLA_*` ones. Default: none."""
    explicit: list[str]
    """Settings of a call that keep their usual values, although its function has other defaults: `[\"attempts\"]`
    for one attempt. A setting with any other value always wins. Default: none.
    """
    idempotency_key: str
    """Submitting the same key and content again returns the same job. The same key with other content is a conflict.
    Default: none.
    """
    ignore_trigger: bool
    """In a definition: it is not told the due time or the event that has started its run. Runs for other days or
    events can then share its cached result. Default: false.
    """
    image: str
    """The image whose files it sees in place of the node's. Implies a sandbox. Default: none."""
    input_sets: list[str]
    """File sets that its input refers to. The cluster keeps them as long as the job. Default: none."""
    key: str
    """Jobs of one queue with the same key run one at a time, in the order in which they were accepted. A function
    can remember something for each key. Default: none.
    """
    kill_grace_ms: int
    """Milliseconds between that signal and SIGKILL. Default: 10,000."""
    kill_signal: str
    """The first signal when it is stopped. Default: SIGTERM."""
    labels: dict[str, str]
    """Labels for the user's own purposes. Default: none."""
    large_input: str
    """For an input that is too large for `stdin`: a file set that holds the input as its file `input`. Default:
    none.
    """
    limits: dict[str, int]
    """Upper limits on its resource use. Default: what the node has; no core dumps."""
    name: str
    """A name for people. Default: the program's file name, chosen by the server."""
    network: str | list[str]
    """The network that it can use: `host`, `none`, `cluster`, or a list of hosts. All but `host` imply a sandbox.
    Default: `host`.
    """
    no_cache: bool
    """Runs it even if the cache has a result, and replaces that. Default: false."""
    not_before_ms: int
    """Not before this time, in milliseconds since 1970. Default: at once."""
    notify: str
    """A URL that is notified with a POST when the job ends. The nodes' configuration must allow its host. Default:
    none.
    """
    notify_format: str
    """The body of its notifications. Default: `slack` or `discord` for their URLs, and otherwise `json`."""
    notify_on: list[str]
    """The events that send a notification: any of `end`, `failure` and `question`. Default: `end`."""
    notify_secret: str
    """The name of a secret that holds the URL, in place of `notify`; for `pagerduty`, the integration key. Default:
    none.
    """
    openai: bool
    """Sets `OPENAI_BASE_URL` and `OPENAI_API_KEY`, so that OpenAI's clients use the models of the cluster. Default:
    false.
    """
    output_tail_bytes: int
    """Bytes kept of the end of each output stream. Default: 8 KiB, at most 64 KiB."""
    priority: int
    """0 (last) to 100 (first). Default: 50."""
    queue: str
    """The queue it waits in. Default: `default`."""
    replace: bool
    """Cancels the job that holds its `key`, if that has the same name and function, and an earlier job with
    `replace` that still waits. Default: false.
    """
    resources: dict[str, int]
    """The resources that it reserves while it runs. Default: one slot, nothing else."""
    restart: str
    """When it runs again. Default: after its node died or had to stop it, and as often as `retry` says after
    failures.
    """
    retry: dict[str, Any]
    """When failed attempts are retried. Default: one attempt."""
    run_as: str
    """The user that it runs as: a name of the node's `/etc/passwd`, or `uid:gid`. Default: the node's own."""
    sandbox: bool
    """Runs it in a sandbox: it sees its own directory and processes, and of the node only `/usr` and a few files of
    `/etc`. Default: false, unless `network` or `image` needs one.
    """
    seccomp: bool
    """Whether its system calls are filtered, as in a container. True implies a sandbox, and default limits on memory
    and processes. Default: only in a sandbox with the network `cluster`, a list of hosts or a workspace.
    """
    secrets: dict[str, str]
    """Variables whose values are secrets: the name of the variable, and the name of the secret. Default: none."""
    stdin: str | bytes
    """Standard input. Default: empty."""
    timeouts: dict[str, int]
    """How long it may wait and run. Default: no bound."""
    traceparent: str
    """Its parent span. Default: the span in the header `traceparent`, or none."""
    tty: dict[str, Any]
    """Makes it a session: it runs with a terminal that people attach to. Default: none."""
    unique: bool
    """While an equal job waits or runs, no job is created, and the caller gets that one. Equal jobs have the same
    queue, name, function and `key`; without a key, also the same command and input. Default: that of the
    function, or false.
    """
    working_directory: str
    """An existing directory on the node, never created or deleted. Default: a fresh one, removed afterwards."""
    workspace: str
    """A named file set. The job starts in its newest version, or in `files` if there is none, and saves its
    directory as the next version, however it ends. Jobs of one workspace run one at a time. Default: none.
    """
    workspace_files: str
    """What `files` do if its workspace exists. `update` lays those over it that have changed since files were last
    given; `initial` leaves it as it is. Default: files that differ from those last given are refused.
    """
