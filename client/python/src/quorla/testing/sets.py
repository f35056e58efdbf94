"""File sets in memory, behind the routes of a node. Nothing expires."""

from __future__ import annotations

import io
import json
import threading
from collections.abc import Mapping
from typing import Any
from urllib.parse import unquote

from quorla.errors import Refused
from quorla.files.listing import hash_of
from quorla.testing.record import Json, unsupported


class Sets:
    """The file sets of the cluster in memory. Any thread may use it."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._pieces: dict[str, bytes] = {}
        self._lists: dict[str, bytes] = {}
        self._times: dict[str, bytes] = {}
        self._names: dict[str, list[str]] = {}

    def ask(self, method: str, path: str, body: bytes | None, headers: Mapping[str, str], _within: float) -> bytes:
        """Answers a request of a `Store`."""
        noun, name, verb, *_ = (*map(unquote, path.partition("?")[0].split("/")[2:]), "", "")
        asked = json.loads(body) if body and headers["content-type"] == "application/json" else body
        with self._lock:
            if (method, noun) == ("PUT", "file-pieces") and body:
                self._pieces[hash_of(body).hex()] = body
                answer: Any = b""
            elif noun == "file-pieces":
                answer = self._upload(name, asked)
            elif (method, noun, verb) == ("PUT", "files", "times") and body:
                self._times[self._digest(name)] = body
                answer = b""
            elif noun == "files":
                answer = self._read(self._digest(name), verb, asked)
            else:
                answer = self._name(method, name, asked)
        return answer if isinstance(answer, bytes) else json.dumps(answer).encode()

    def pinned(self, layer: Json) -> Json:
        """A set of a job, with the digest that its name has now."""
        with self._lock:
            return {**layer, "set": self._digest(layer["set"])}

    def _upload(self, verb: str, asked: Any) -> Any:
        if verb == "offer":
            return {"set": asked if asked["digest"] in self._lists else None}
        if verb == "missing":
            return {"pieces": [piece for piece in asked["pieces"] if piece not in self._pieces]}
        if verb == "commit":
            encoded = b"".join(self._pieces[piece] for piece in asked["pieces"])
            digest = hash_of(encoded).hex()
            self._lists[digest] = encoded
            return {"set": {"digest": digest}}
        body = io.BytesIO(asked)
        while piece := body.read(int.from_bytes(body.read(4), "little")):
            self._pieces[hash_of(piece).hex()] = piece
        return b""

    def _read(self, digest: str, verb: str, asked: Any) -> Any:
        if verb == "list":
            return self._lists[digest]
        if verb == "times":
            return self._times.get(digest, b"")
        if verb == "pieces":
            return b"".join(self._pieces[piece] for piece in asked["pieces"])
        if verb == "url":
            return {"url": f"https://quorla.invalid/{digest}/{asked['path']}"}
        return {"digest": digest}

    def _name(self, method: str, name: str, asked: Any) -> Any:
        if not name:
            return {"names": [self._name("GET", name, None) for name in sorted(self._names)], "next": None}
        if method == "PUT" and self._names.setdefault(name, [])[-1:] != [asked["set"]]:
            self._names[name].append(asked["set"])
        self._digest(name)
        digests = self._names.pop(name) if method == "DELETE" else self._names[name]
        if method == "POST":
            digests.append(self._digest(f"{name}@{asked['version'] or len(digests) - 1}"))
        versions = [{"version": at, "digest": one, "changed_ms": 0, "by": "test"} for at, one in enumerate(digests, 1)]
        return {"name": name, "versions": versions[::-1]}

    def _digest(self, reference: str) -> str:
        if reference.startswith("job:"):
            raise unsupported("look up files by their job")
        name, _, version = reference.partition("@")
        versions = {str(at): digest for at, digest in enumerate(self._names.get(name, ()), 1)}
        digest = versions.get(version or str(len(versions)), reference)
        if digest not in self._lists:
            raise Refused(f"there is no file set {reference}", code="not_found")
        return digest
