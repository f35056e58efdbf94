"""Options with the names of the command line's flags, and the fields of a job that they set."""

from __future__ import annotations

import re
import time
from collections.abc import Mapping, Sequence
from typing import Any, Callable, TypedDict

from quorla import types
from quorla.amounts import Amount, Duration, Size, to_budget, to_milli, to_ms, to_size
from quorla.payload import to_payload
from quorla.retries import CodeOrClass, RetryOn

BACKOFF_MS = 1000
BACKOFF_MS_MAX = 60_000


class _Policy(TypedDict, total=False):
    attempts: int
    """Attempts that may fail, 1 to 100."""
    backoff: Duration
    """The delay before the second attempt. It doubles each time."""
    backoff_max: Duration
    timeout: Duration | None
    """The same as `attempt_timeout`. Only in `client.call`, it is how long the caller waits."""
    attempt_timeout: Duration | None
    queue_timeout: Duration | None
    job_timeout: Duration | None
    kill_grace: Duration
    debounce: Duration
    """Delays the job for this long. A later job with the same key replaces it meanwhile."""
    cache: Duration
    """Takes the result of an equal job that has succeeded within this time."""
    budget: Amount
    """The most that it may spend, with its steps: 5, "5/day" or "100/month:wait"."""


class Defaults(_Policy, total=False):
    """The options that a function can set for all of its calls."""

    queue: str
    priority: int
    restart: str
    labels: dict[str, str]
    retry_on: CodeOrClass | Sequence[CodeOrClass]
    """Retry only after these codes, or after exceptions of these classes."""
    unique: bool
    """Drops a call while an equal one waits or runs, and gives the caller that job."""


class Declared(Defaults, total=False):
    """What `worker.function` and `worker.task` take: defaults, and a schedule. A schedule has an effect only if the
    worker runs as a service.
    """

    schedule: str
    """A line of cron, such as "0 3 * * *"."""
    every: Duration
    """In place of `schedule`: the time between two runs."""
    timezone: str
    """That of `schedule`, such as "Europe/Berlin". Default: UTC."""
    missed: str
    """What happens to due times that were missed, as in a definition."""
    trials: bool
    """Allows `quorla job trial`. The function's code outside of steps must then have no effects."""


class Options(types.Options, _Policy, total=False):
    """Options of a job: the fields of its JSON, and the flags of `quorla job submit`."""

    retry_on: int | Sequence[int]
    """Retry only after these codes."""
    delay: Duration
    cpu: str | float
    memory: Size
    slots: int
    resource: dict[str, int]
    constraint: str | Sequence[str]
    """Such as "zone=a", "zone!=a", "zone in (a, b)" or "gpu exists"."""
    cpu_limit: str | float
    memory_limit: Size
    process_limit: int
    open_file_limit: int
    file_size_limit: Size
    core_size_limit: Size
    output_tail: Size
    files: Any
    """A `Files`, `File`, `Path` or the name of a set; a list of these; or a dictionary of them by subdirectory."""
    save: str | Sequence[str]
    """Paths that are kept when an attempt ends."""


def fields(options: Mapping[str, Any]) -> dict[str, Any]:
    """The fields of a job. Unknown names are passed on: the cluster may know them, and otherwise suggests another."""
    job = {name: value for name, value in options.items() if name not in _WORDS}
    for word, value in options.items():
        if word in _WORDS:
            path, read = _WORDS[word]
            try:
                _put(job, path, read(value))
            except (TypeError, ValueError) as error:
                raise type(error)(f"the option {word}: {error}") from None
    if "backoff" in options or "backoff_max" in options:
        backoff = job["retry"]["backoff"]["exponential"]
        backoff.setdefault("base_ms", min(BACKOFF_MS, backoff.get("delay_ms_max", BACKOFF_MS)))
        backoff.setdefault("delay_ms_max", max(BACKOFF_MS_MAX, backoff["base_ms"]))
    return job


def schedule(options: Mapping[str, Any]) -> dict[str, Any] | None:
    """The schedule of a function, as the cluster takes it."""
    given = {name: options[name] for name in _OF_SCHEDULE if options.get(name) is not None}
    if not given:
        return None
    if ("schedule" in given) == ("every" in given):
        raise TypeError('a schedule needs either `schedule="0 3 * * *"` or `every="5m"`')
    times = {"cron": given.pop("schedule")} if "schedule" in given else {"every_ms": to_ms(given.pop("every"))}
    return {"times": times, **given}


def defaults(options: Mapping[str, Any]) -> dict[str, Any]:
    """The defaults of a function, as the cluster takes them."""
    options = {name: value for name, value in options.items() if name not in _NO_DEFAULTS}
    for name in options.keys() - Defaults.__annotations__.keys():
        raise TypeError(f"{name} can't be a default of a function; these can: {', '.join(Defaults.__annotations__)}")
    codes = {"retry_on": RetryOn.of(options["retry_on"]).codes} if "retry_on" in options else {}
    return fields({**options, **codes})


def insist(call: dict[str, Any]) -> None:
    """Lists the settings that have their usual values. The function's defaults would otherwise replace them."""
    usual = {setting for setting, (path, value) in _USUAL.items() if _at(call, path) == value}
    if usual:
        call["explicit"] = sorted(usual.union(call.get("explicit", ())))


def _put(into: dict[str, Any], path: str, value: Any) -> None:
    *outer, last = path.split(".")
    for name in outer:
        # The caller's dictionary stays as it is.
        into[name] = dict(into.get(name, {}))
        into = into[name]
    if last in into:
        raise TypeError(f"another option sets {path} too; leave out one of them")
    into[last] = value


def _at(job: Any, path: str) -> Any:
    for name in path.split("."):
        job = job.get(name, ...) if isinstance(job, dict) else ...
    return job


def _same(value: Any) -> Any:
    return value


def _listed(value: Any) -> list[Any]:
    return [value] if isinstance(value, (str, int)) else list(value)


def _codes(given: Any) -> list[Any]:
    codes = [given] if isinstance(given, type) else _listed(given)
    if any(isinstance(code, type) for code in codes):
        raise TypeError("a call can name only codes; give classes to `worker.function`")
    return codes


def _bound(duration: Duration | None) -> int | None:
    return None if duration is None else to_ms(duration)


def constraints(given: Any) -> list[Any]:
    return [_constraint(one.strip()) if isinstance(one, str) else one for one in _listed(given)]


def _constraint(text: str) -> dict[str, Any]:
    if found := re.fullmatch(r"([^\s=!]+)\s*(!?)=(?!=)\s*(.*)", text):
        return {"label": found[1], "rule": {"not_equals" if found[2] else "equals": found[3]}}
    if found := re.fullmatch(r"(\S+)\s+in\s*\((.+)\)", text):
        return {"label": found[1], "rule": {"in": [value.strip() for value in found[2].split(",")]}}
    if found := re.fullmatch(r"(\S+)\s+exists", text):
        return {"label": found[1], "rule": "exists"}
    raise ValueError(f"{text!r} is no constraint: write zone=a, zone!=a, 'zone in (a, b)' or 'gpu exists'")


_NO_DEFAULTS = Declared.__optional_keys__ - Defaults.__optional_keys__
_OF_SCHEDULE = _NO_DEFAULTS - {"trials"}

_WORDS: dict[str, tuple[str, Callable[[Any], Any]]] = {
    "stdin": ("stdin", to_payload),
    "attempts": ("retry.attempts_max", _same),
    "backoff": ("retry.backoff.exponential.base_ms", to_ms),
    "backoff_max": ("retry.backoff.exponential.delay_ms_max", to_ms),
    "retry_on": ("retry.retryable_exit_codes", _codes),
    "restart": ("restart", lambda when: "on_failure" if when == "on-failure" else when),
    "timeout": ("timeouts.attempt_ms", _bound),
    "attempt_timeout": ("timeouts.attempt_ms", _bound),
    "queue_timeout": ("timeouts.queue_ms", _bound),
    "job_timeout": ("timeouts.job_ms", _bound),
    "kill_signal": ("kill_signal", lambda name: "SIG" + str.upper(name).removeprefix("SIG")),
    "kill_grace": ("kill_grace_ms", to_ms),
    "debounce": ("debounce_ms", to_ms),
    "cache": ("cache_ms", to_ms),
    "budget": ("budget", lambda budget: None if budget is None else to_budget(budget)),
    "delay": ("not_before_ms", lambda delay: int(time.time() * 1000) + to_ms(delay)),
    "cpu": ("resources.cpu_milli", to_milli),
    "memory": ("resources.memory_bytes", to_size),
    "slots": ("resources.slots", _same),
    "resource": ("counted_resources", _same),
    "constraint": ("constraints", constraints),
    "constraints": ("constraints", constraints),
    "cpu_limit": ("limits.cpu_milli", to_milli),
    "memory_limit": ("limits.memory_bytes", to_size),
    "process_limit": ("limits.processes", _same),
    "open_file_limit": ("limits.open_files", _same),
    "file_size_limit": ("limits.file_bytes", to_size),
    "core_size_limit": ("limits.core_bytes", to_size),
    "output_tail": ("output_tail_bytes", to_size),
}

_USUAL: dict[str, tuple[str, Any]] = {
    "queue": ("queue", "default"),
    "priority": ("priority", 50),
    "attempts": ("retry.attempts_max", 1),
    "backoff": ("retry.backoff.exponential", {"base_ms": BACKOFF_MS, "delay_ms_max": BACKOFF_MS_MAX}),
    "retry_on": ("retry.retryable_exit_codes", []),
    "queue_timeout": ("timeouts.queue_ms", None),
    "timeout": ("timeouts.attempt_ms", None),
    "job_timeout": ("timeouts.job_ms", None),
    "restart": ("restart", "on_failure"),
    "kill_grace": ("kill_grace_ms", 10_000),
}
