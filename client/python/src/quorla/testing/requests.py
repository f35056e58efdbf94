"""Checks and completes the request of a job, as a node does when it accepts one."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable
from typing import Any

from quorla import carried, types
from quorla.files.references import KEY
from quorla.testing.record import CLEAN_UP, Json, Record, invalid, unsupported

ATTEMPTS_MAX = 100

_NOT_IN_NAMES = re.compile(r"(?![\w ./:-])[\0-\x7f]")
_FIXED_SET = re.compile(r"[0-9a-f]{64}$|job:|\+")
_NOT_CACHED = "one of its steps uses a secret, a named file set or image, or the state of a key, which can change"
_NETWORKS = ("host", "none", "cluster", "public")
_FIELDS = {"command", "function", "files", "save", "large_input", "input_sets", "explicit", "budget"}
_TERMS = ("command", "env", "secrets", "working_directory", "run_as", "constraints", "files", "save", "large_input")


def completed(request: Json, defaults: Json, parent: Record | None) -> Json:
    """The request with the defaults of its function, and the labels and the context of the job above."""
    for name in request.keys() - _FIELDS - types.Options.__annotations__.keys():
        raise invalid(f"submit a job: there is no option `{name}`")
    for name in ("after", "tty"):
        if request.get(name):
            raise unsupported(f"run jobs with `{name}`")
    skipped = "cache_ms" if request.get("key") else "debounce_ms"
    whole = {**{name: value for name, value in defaults.items() if name != skipped}, **request}
    for group in ("retry", "timeouts", "labels"):
        whole[group] = {**defaults.get(group, {}), **request.get(group, {})}
    if request.get("unique"):
        if parent:
            raise invalid("request a step: a step can't be unique; submit it as a job of its own")
        whole.pop("debounce_ms", None)
    whole["unique"] = bool(whole.get("unique")) and not (parent or _replaces(whole))
    whole["context"] = {**(parent.request.get("context", {}) if parent else {}), **(request.get("context") or {})}
    if parent:
        whole["labels"] = {**parent.request["labels"], **whole["labels"]}
    if whole.get("restart") == "always":
        raise unsupported("run jobs with `restart: always`")
    _check(request)
    if not parent and request.get("cache_ms") and _has_code_on_node(request):
        raise invalid("submit a job: it has a cache time, but the cache can't notice changes of its code on a node")
    return whole


def _has_code_on_node(request: Json) -> bool:
    """R160: whether it runs code that the key of a cached result can't cover."""
    program = (request.get("command") or [""])[0]
    is_own = program.startswith("/") and not program.startswith(("/usr/", "/bin/", "/sbin/"))
    return bool(is_own or request.get("working_directory")) and not is_sandboxed(request)


def replaced_by(job: Record, live: Iterable[Record], now: int) -> list[Record]:
    """R113: a new job cancels a debounced one that has never started, and with `replace` the holder of its key."""
    same_key = [other for other in live if job.is_debounced and other.key == job.key and not other.is_held]
    holder = next((other for other in same_key if other.fence or other.not_before <= now), None)
    return [
        other
        for other in same_key
        if (other.name, other.function) == (job.name, job.function)
        and not (other.outcome or other.kind in CLEAN_UP)
        and ((other.is_debounced and not other.fence) or (other is holder and job.request.get("replace")))
    ]


def is_sandboxed(request: Json) -> bool:
    """Whether it asks for a sandbox, or for something that needs one."""
    return any(map(request.get, ("sandbox", "image", "seccomp"))) or request.get("network", "host") != "host"


def identity(job: Record) -> Json:
    """What a step does. It must be the same whenever its program begins again."""
    asked = job.question or {}
    return {
        "function": job.function,
        "input": _input(job, None),
        "key": job.key,
        "kind": job.kind,
        "answers": sorted(asked.get("answers", ())),
        "by": sorted(asked.get("answered_by", ())),
        "event": job.awaited_event,
        **{name: job.request.get(name) or None for name in _TERMS},
        "allow_functions": sorted(job.request.get("allow_functions", ())),
        "workspace": job.request.get("workspace"),
        "seccomp": job.request.get("seccomp"),
        "sandbox": is_sandboxed(job.request) and (job.request.get("network", "host"), job.request.get("image")),
    }


def cache_key(job: Record) -> str:
    """Equal for jobs that share a cached result. A `File` counts by its path and content (R72)."""
    given = _input(job, lambda part: {**part, KEY: None} if KEY in part and "content" in part else part)
    return repr({**identity(job), "input": given})


def unique_key(job: Record) -> str | None:
    """R172: equal for unique jobs of which only one may be live."""
    if not job.request.get("unique"):
        return None
    return repr((job.request.get("queue", "default"), job.name, job.function, job.key or cache_key(job)))


def note_step_inputs(step: Record) -> None:
    """R72: no result is cached above a step that reads what can change, unless the job has that secret itself."""
    if step.kind in CLEAN_UP:
        return
    request = step.request
    has_name = any(not _FIXED_SET.match(layer["set"]) for layer in request.get("files", ()))
    has_image = "@" not in (request.get("image") or "@")
    has_others = has_name or has_image or bool(step.key and step.function)
    above = step.parent
    while above:
        if above.cache_key and (has_others or not _secrets(step) <= _secrets(above)):
            above.links["not_cached"] = _NOT_CACHED
        above = above.parent


def _secrets(job: Record) -> set[str]:
    return set((job.request.get("secrets") or {}).values())


def _replaces(request: Json) -> bool:
    return request.get("debounce_ms") is not None or bool(request.get("replace"))


def _check(request: Json) -> None:
    attempts, key = request.get("retry", {}).get("attempts_max", 1), request.get("key")
    has_key = key or request.get("workspace")
    network = request.get("network", "host")
    is_listed = not isinstance(network, str) or bool({".", ":"} & set(network))
    context = request.get("context") or {}
    faults = {
        "a unique job can't have debounce or `replace`": request.get("unique") and _replaces(request),
        "its context has texts with names": not all(name and isinstance(it, str) for name, it in context.items()),
        f"its context has more than {carried.BYTES_MAX} bytes": carried.size(context) > carried.BYTES_MAX,
        f"attempts must be from 1 to {ATTEMPTS_MAX}": not 1 <= attempts <= ATTEMPTS_MAX,
        "with `restart: never`, it has only one attempt": attempts > 1 and request.get("restart") == "never",
        "debounce needs a key": request.get("debounce_ms") is not None and not has_key,
        "replace needs a key": request.get("replace") and not has_key,
        "a call with a key can't be cached": request.get("cache_ms") and key and request.get("function"),
        "only commands have `save`; a function returns its files": request.get("save") and request.get("function"),
        "only commands have a workspace": request.get("workspace") and request.get("function"),
        "it has a key and a workspace": request.get("workspace") and key,
        "only commands have a sandbox; a function runs in its worker": is_sandboxed(request)
        and request.get("function"),
        'its network is "host", "none", "cluster", "public" or a list': not is_listed and network not in _NETWORKS,
        "`allow_functions` needs a sandbox with a network": request.get("allow_functions")
        and (network == "none" or (network == "host" and not (request.get("sandbox") or request.get("seccomp")))),
        "its name may have letters, digits, spaces and . _ - / :": _NOT_IN_NAMES.search(request.get("name") or ""),
    }
    for why, applies in faults.items():
        if applies:
            raise invalid(f"submit a job: {why}")


def _input(job: Record, hook: Any) -> str:
    if job.function or job.kind == "local":
        return json.dumps(json.loads(job.stdin or "null", object_hook=hook), sort_keys=True)
    return repr(job.stdin)
