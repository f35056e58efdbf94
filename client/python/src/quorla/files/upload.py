"""Puts a set together, and sends the pieces that the cluster lacks. An interrupted upload continues when repeated."""

from __future__ import annotations

import collections
import itertools
import os
import stat
import struct
import time
from collections.abc import Iterable, Mapping
from typing import NamedTuple, Union

from quorla.errors import NotNow
from quorla.files import listing, scan, times
from quorla.files.download import entry_of
from quorla.files.listing import DIRECTORY, Entry, Listing, Piece, beneath, check_path, parents, parse_path
from quorla.files.references import File, Files
from quorla.files.store import BODY_BYTES_MAX, LENGTH_BYTES, PIECES_ASKED_MAX, Store, batches, overlapped

Content = Union[str, bytes, "os.PathLike[str]", File, Files]
"""What a path of a new set gets: text, bytes, a local file or directory as a `Path`, or stored files."""
Source = Union[str, "os.PathLike[str]", Mapping[str, Content], File, Files]
"""A local directory or file, content by paths, or stored files."""

ROUNDS_MAX = 8
"""How often one piece is sent. It is sent again if another node answers the commit."""
COMMIT_PAUSE = 0.05


class _EntrySource(NamedTuple):
    """Where the content of an entry is: in a local file, in a stored set, or else in memory."""

    entry: Entry
    local: bytes = b""
    stored: str = ""
    memory: bytes = b""
    time_us: int | None = None
    """When the file was modified, if that is known."""


class Draft:
    """A set that is being put together."""

    def __init__(self, store: Store, *, ignore: bool = True) -> None:
        self.origins: list[_EntrySource] = []
        self._store = store
        self._ignore = ignore

    def add_source(self, source: Source) -> Draft:
        """Adds a directory at the root, or a file under its name."""
        if isinstance(source, Mapping):
            for path, content in source.items():
                self.add(parse_path(path), content)
        elif isinstance(source, (File, Files)):
            self.add(parse_path(source.name) if isinstance(source, File) else b"", source)
        else:
            local = os.fsencode(source)
            self._add_local(b"" if os.path.isdir(local) else os.path.basename(local), local)
        return self

    def add(self, path: bytes, content: Content) -> Draft:
        """Adds a file or directory at this path."""
        if isinstance(content, Files):
            self._add_directory(path, self._store.listing(content.digest).entries.values(), stored=content.digest)
        elif isinstance(content, File):
            entry = entry_of(self._store, content.digest, content.path)
            self.origins.append(_EntrySource(entry._replace(path=check_path(path)), stored=content.digest))
        elif isinstance(content, os.PathLike):
            self._add_local(path, os.fsencode(content))
        elif isinstance(content, (str, bytes, bytearray, memoryview)):
            memory = content.encode() if isinstance(content, str) else bytes(content)
            hashes = b"".join(map(listing.hash_or_hole, listing.cut(memory)))
            self.origins.append(_EntrySource(Entry(check_path(path), listing.FILE, len(memory), hashes), memory=memory))
        else:
            expected = "str, bytes, a Path, a File or Files"
            raise TypeError(f"the content of {listing.shown(path)} must be {expected}, not {type(content).__name__}")
        return self

    def cover(self, later: Draft) -> None:
        """Adds the entries of another draft. They replace what is in their way; directories are joined."""
        paths = {origin.entry.path: origin.entry.kind for origin in later.origins}
        taken = {parent for path in paths for parent in parents(path)}.union(paths)

        def stays(path: bytes) -> bool:
            return path not in taken and all(paths.get(parent, DIRECTORY) == DIRECTORY for parent in parents(path))

        self.origins = [origin for origin in self.origins if stays(origin.entry.path)] + later.origins

    def upload(self) -> Files:
        """Returns when the set is durable."""
        whole = Listing(origin.entry for origin in self.origins)
        listing.check_size(len(whole.entries), sum(entry.size for entry in whole.entries.values()))
        whole.check_links()
        _Upload(self._store, self.origins).run(whole)
        times.send(self._store, whole, {it.entry.path: it.time_us for it in self.origins if it.time_us is not None})
        return Files(whole.digest, self._store)

    def _add_local(self, path: bytes, local: bytes) -> None:
        # The user has named this path, so a link to it is followed.
        mode, real = os.stat(os.fsdecode(local)).st_mode, os.path.realpath(local)
        if stat.S_ISDIR(mode):
            self._add_directory(path, scan.scan(real, ignore=self._ignore), root=real)
        elif stat.S_ISREG(mode):
            self.origins.append(
                _EntrySource(scan.hash_file(real, check_path(path)), local=real, time_us=_modified_us(real))
            )
        else:
            raise listing.invalid(f"{listing.shown(local)} is not a regular file")

    def _add_directory(self, path: bytes, entries: Iterable[Entry], *, root: bytes = b"", stored: str = "") -> None:
        if path:
            self.origins.append(_EntrySource(Entry(path, DIRECTORY)))
        known = times.read(self._store, stored) if stored else {}
        for entry in entries:
            moved = entry._replace(path=beneath(path, entry.path)) if path else entry
            local = root and os.path.join(root, entry.path)
            time_us = _modified_us(local) if local and entry.is_file else known.get(entry.path)
            self.origins.append(_EntrySource(moved, local=local, stored=stored, time_us=time_us))


def _modified_us(local: bytes) -> int:
    return os.lstat(local).st_mtime_ns // 1000


class _Upload:
    def __init__(self, store: Store, origins: list[_EntrySource]) -> None:
        self._store = store
        self._places = {piece.hash: (piece, origin) for origin in origins for piece in origin.entry.pieces()}

    def run(self, whole: Listing) -> None:
        if self._is_stored(whole.digest):
            return
        # The list travels in pieces too, but has no holes.
        hashes = b"".join(map(listing.hash_of, listing.cut(whole.encoded)))
        origin = _EntrySource(Entry(b"", listing.FILE, len(whole.encoded), hashes), memory=whole.encoded)
        self._places.update({piece.hash: (piece, origin) for piece in origin.entry.pieces()})
        unasked = iter(self._places)
        while asked := [hashed.hex() for hashed in itertools.islice(unasked, PIECES_ASKED_MAX)]:
            self._send(self._store.ask("POST", "/v1/file-pieces/missing", {"pieces": asked})["pieces"])
        self._commit([piece.hash.hex() for piece in origin.entry.pieces()])

    def _is_stored(self, digest: str) -> bool:
        size = sum(piece.size for piece, _ in self._places.values())
        return bool(self._store.ask("POST", "/v1/file-pieces/offer", {"digest": digest, "bytes": size})["set"])

    def _commit(self, root: list[str]) -> None:
        rounds: collections.Counter[str] = collections.Counter()
        while not (answer := self._store.ask("POST", "/v1/file-pieces/commit", {"pieces": root}))["set"]:
            rounds.update(answer["missing"])
            if any(rounds[hashed] >= ROUNDS_MAX for hashed in answer["missing"]):
                raise NotNow(f"upload files: pieces were still missing after {ROUNDS_MAX} rounds", code="unavailable")
            self._send(answer["missing"])
            time.sleep(COMMIT_PAUSE)

    def _send(self, missing: list[str]) -> None:
        pieces = (self._places[bytes.fromhex(hashed)][0] for hashed in missing)
        for _ in overlapped(self._put, batches(pieces, BODY_BYTES_MAX - LENGTH_BYTES * PIECES_ASKED_MAX)):
            pass

    def _put(self, batch: list[Piece]) -> None:
        read: list[bytes] = []
        for stored, group in itertools.groupby(batch, lambda piece: self._places[piece.hash][1].stored):
            pieces = list(group)
            # The cluster has a stored set, but perhaps not on the node that receives the upload.
            read += self._store.read(stored, pieces) if stored else map(self._read, pieces)
        body = b"".join(part for content in read for part in (struct.pack("<I", len(content)), content))
        if len(body) > BODY_BYTES_MAX:
            self._store.raw("PUT", "/v1/file-pieces", read[0])
        else:
            self._store.raw("POST", "/v1/file-pieces", body)

    def _read(self, piece: Piece) -> bytes:
        origin = self._places[piece.hash][1]
        if origin.local:
            return scan.read_piece(origin.local, origin.entry, piece)
        return origin.memory[piece.offset : piece.offset + piece.size]
