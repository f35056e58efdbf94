"""The file sets of jobs: those that they start in, those in inputs and results, and values too large for the ledger."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from quorla.errors import Refused
from quorla.files.download import chunks, entry_of
from quorla.files.listing import DIRECTORY, Entry, Listing, parse_path, shown
from quorla.files.methods import look_up
from quorla.files.references import QUOTED_KEY, File, Files, RunResult, as_file, sets_in
from quorla.files.store import Store
from quorla.files.upload import Draft
from quorla.payload import to_bytes
from quorla.values import InvalidValue, dumps

__all__ = [
    "RunResult",
    "attach",
    "given_files",
    "needs_store",
    "only_file",
    "read_input",
    "read_result",
    "result_needs_store",
    "store_input",
    "store_result",
    "value_limits",
]

STDIN_BYTES_MAX = 1 << 20
RESULT_BYTES_MAX = 64 << 10
ESCAPED_BYTES_MAX = 896 << 10
"""Of a result and a state as JSON strings. With the rest of their request, they pass nginx's default limit of 1 MiB."""
SETS_REFERRED_MAX = 256

_LAYER_FIELDS = {"set", "under", "partial"}
_FILE_BY_PATH = re.compile(r'\{"\$files":"[0-9a-f]{64}","path":"(?:[^"\\]|\\.)*"}')
"""A `File` that was named with `/`, as `dumps` writes it."""


def needs_store(job: Mapping[str, Any]) -> bool:
    """Whether `attach` has anything to do for this request."""
    stdin = job.get("stdin") or ""
    return "files" in job or "save" in job or QUOTED_KEY in stdin or _exceeds(stdin, STDIN_BYTES_MAX)


def attach(store: Store, job: dict[str, Any]) -> None:
    """Uploads what a request needs, and writes `files` and `save` as the cluster reads them."""
    files, save = job.pop("files", None), job.pop("save", None)
    if save is not None:
        job["save"] = [os.fspath(path) for path in ([save] if isinstance(save, (str, os.PathLike)) else save)]
    if files is not None:
        job["files"] = list(_layers(store, files))
    stdin = job.get("stdin") or ""
    if job.get("function") and isinstance(stdin, str) and (sets := sets_in(stdin)):
        job["input_sets"] = sets
        job["stdin"] = stdin = _FILE_BY_PATH.sub(lambda found: _with_content(store, found[0]), stdin)
    if digest := store_input(store, stdin):
        job["large_input"] = digest
        del job["stdin"]


def store_input(store: Store, stdin: Any) -> str | None:
    """Uploads an input if it is large."""
    return _upload(store, b"input", to_bytes(stdin)) if _exceeds(stdin, STDIN_BYTES_MAX) else None


def read_input(store: Store, digest: str) -> bytes:
    """A large input. In a pipeline, it may be the large result of an earlier step."""
    return b"".join(chunks(store, digest, "input" if b"input" in store.listing(digest).entries else "result"))


def only_file(store: Store, given: bytes) -> bytes:
    """The input for a function that takes a `File`: `quorla call --files a.py` sends a set with only that file."""
    try:
        files = Files.from_json(json.loads(given))
    except ValueError:
        return given
    entries = list(store.listing(files.digest).entries.values())
    return dumps(as_file(files, entries[0])).encode() if len(entries) == 1 and entries[0].is_file else given


def read_result(store: Store, digest: str) -> bytes:
    """A large result."""
    return b"".join(chunks(store, digest, "result"))


def value_limits(call: Mapping[str, Any]) -> tuple[int, int]:
    """The bytes that the ledger takes of a call: for result and state together, and for its result."""
    limits = call.get("value_limits")
    return (limits["total_bytes_max"], limits["result_bytes_max"]) if limits else (RESULT_BYTES_MAX, RESULT_BYTES_MAX)


def result_needs_store(text: str, room: int, state_bytes: int = 0) -> bool:
    """Whether `store_result` has anything to do. `room` is what the ledger takes of it beside that state."""
    return QUOTED_KEY in text or _is_large(text, room, state_bytes)


def store_result(store: Store, text: str, room: int, state_bytes: int = 0) -> tuple[str, dict[str, Any] | None]:
    """What a worker reports as the result, and the sets that the cluster must keep with it."""
    sets = sets_in(text)
    if len(sets) > SETS_REFERRED_MAX:
        cure = "Join them with job.put_files({path: file, ...})."
        raise InvalidValue(f"result: it refers to more than {SETS_REFERRED_MAX} file sets (SETS_REFERRED_MAX). {cure}")
    # `quorla file get JOB` finds the files of a result that has only one set.
    saved: dict[str, Any] = {"files": sets[0]} if len(sets) == 1 else {"result_sets": sets} if sets else {}
    if not _is_large(text, room, state_bytes):
        return text, saved or None
    return "", {**saved, "large_result": _upload(store, b"result", text.encode())}


def given_files(
    store: Store, layers: Sequence[Mapping[str, Any]] | None, files_from: Sequence[Mapping[str, Any]] | None = None
) -> Files:
    """The `files` of a call as one set. The last one with a path counts, but steps must not disagree (R165)."""
    steps = {step["layer"]: step for step in files_from or ()}
    removed = {layer: _removed(store, step["removed"]) for layer, step in steps.items()}
    if layers and len(layers) == 1 and not layers[0].get("under") and not removed.get(0):
        return _look_up(store, layers[0])
    draft = Draft(store)
    kept: dict[int, list[Entry]] = {}
    for position, layer in enumerate(layers or ()):
        later = Draft(store).add(parse_path(layer.get("under") or ""), _look_up(store, layer))
        later.origins = [it for it in later.origins if not _is_removed(it.entry, position, steps, removed)]
        draft.cover(later)
        if position in steps:
            joined = {origin.entry for origin in draft.origins}
            for earlier, entries in kept.items():
                lost = [entry for entry in entries if entry not in joined]
                kept[earlier] = [entry for entry in entries if entry in joined]
                if lost and earlier not in steps[position]["builds_on"]:
                    both = f"the steps {steps[earlier]['step']} and {steps[position]['step']}"
                    raise _disagreement(f"{both} have saved different files, such as {shown(lost[0].path)}")
            kept[position] = [origin.entry for origin in later.origins if origin.entry.kind != DIRECTORY]
    return draft.upload()


def _look_up(store: Store, layer: Mapping[str, Any]) -> Files:
    return look_up(store, layer["set"], partial=layer.get("partial", False))


def _disagreement(what: str) -> Refused:
    hint = "Save them under other names, or give the later step `files_from` the earlier one."
    return Refused(f"join the files of earlier steps: {what}", code="invalid_request", hint=hint)


def _removed(store: Store, sets: Sequence[str]) -> dict[bytes, Entry]:
    lists = (Listing.decode(b"".join(chunks(store, digest, "removed"))) for digest in sets)
    return {path: entry for removed in lists for path, entry in removed.entries.items()}


def _is_removed(
    entry: Entry, position: int, steps: Mapping[int, Mapping[str, Any]], removed: Mapping[int, Mapping[bytes, Entry]]
) -> bool:
    """R104: a file stays if its step has made it again afterwards. Raises Refused if it has changed it meanwhile."""
    own = steps.get(position)
    for layer, entries in removed.items():
        if entry.path not in entries or (own and layer in own["builds_on"]):
            continue
        if not own or position in steps[layer]["builds_on"] or entries[entry.path] == entry:
            return True
        changed = f"the step {own['step']} has changed {shown(entry.path)}"
        raise _disagreement(f"{changed}, which {steps[layer]['step']} has removed")
    return False


def _with_content(store: Store, reference: str) -> str:
    """R72: a `File` counts for the cache by its content. A missing one is reported when it is read."""
    file = File.from_json(json.loads(reference))
    try:
        entry = entry_of(store, file.digest, file.path)
    except Refused:
        return reference
    return dumps(File(file.digest, file.path, None, entry.size, entry.content()))


def _layers(store: Store, files: Any) -> Iterator[dict[str, Any]]:
    if isinstance(files, (list, tuple)):
        for one in files:
            is_json = isinstance(one, dict) and isinstance(one.get("set"), str) and set(one) <= _LAYER_FIELDS
            yield from [one] if is_json else _layers(store, one)
    elif isinstance(files, Mapping):
        yield from ({"set": _reference(store, one), "under": os.fspath(under)} for under, one in files.items())
    else:
        yield {"set": _reference(store, files)}


def _reference(store: Store, source: Any) -> str:
    """As for `--files`, a word that is both a local path and a name means the path."""
    if isinstance(source, Files):
        return source.digest
    if isinstance(source, str) and (source.startswith("set:") or not ("/" in source or os.path.lexists(source))):
        return source.removeprefix("set:")
    return Draft(store).add_source(source).upload().digest


def _is_large(result: str, room: int, state_bytes: int) -> bool:
    escaped_max = ESCAPED_BYTES_MAX - 2 * state_bytes
    # A character has at most 4 bytes, escaped or not.
    if 4 * len(result) <= min(room, escaped_max):
        return False
    size = len(result.encode())
    # JSON has no other characters that are escaped in a string.
    return size > room or (size > RESULT_BYTES_MAX and size + result.count('"') + result.count("\\") > escaped_max)


def _exceeds(payload: Any, limit: int) -> bool:
    # A character has at most 4 bytes, so most texts need not be encoded.
    return not (isinstance(payload, str) and 4 * len(payload) <= limit) and len(to_bytes(payload)) > limit


def _upload(store: Store, path: bytes, content: bytes) -> str:
    return Draft(store).add(path, content).upload().digest
