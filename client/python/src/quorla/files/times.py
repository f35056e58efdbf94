"""When the files of a set were modified (R161). These times travel beside it, so that equal content has one digest.

PROTOCOL.md describes their encoding.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from quorla.files.listing import Listing
from quorla.files.store import Store

TIMES_BYTES_MAX = 1 << 20
TIME_US_MAX = (1 << 52) - 1
_MORE = 0x80
"""The bit of a byte that says that its number continues."""


def send(store: Store, whole: Listing, times: Mapping[bytes, int]) -> None:
    """Tells the cluster the times of an uploaded set, in microseconds. A file without one is the newest."""
    if not times:
        return
    newest = max(times.values()) + 1
    encoded, before = bytearray(), 0
    for path in _files(whole):
        time = min(max(times.get(path, newest), 0), TIME_US_MAX)
        rest = 2 * (time - before) if time >= before else 2 * (before - time) - 1
        while rest >= _MORE:
            encoded.append(rest % _MORE + _MORE)
            rest //= _MORE
        encoded.append(rest)
        before = time
    if len(encoded) <= TIMES_BYTES_MAX:
        store.raw("PUT", f"/v1/files/{whole.digest}/times", bytes(encoded))


def read(store: Store, digest: str) -> dict[bytes, int]:
    """The times of a stored set by path, as far as it has any. The files of a workspace have their own."""
    whole = store.listing(digest)
    own = {path: entry.attributes[0] // 1000 for path, entry in whole.entries.items() if entry.attributes}
    return own or dict(zip(_files(whole), _decoded(store.raw("GET", f"/v1/files/{digest}/times"))))


def _files(whole: Listing) -> Iterator[bytes]:
    return (path for path, entry in whole.entries.items() if entry.is_file)


def _decoded(encoded: bytes) -> Iterator[int]:
    time, number, shift = 0, 0, 0
    for byte in encoded:
        number += byte % _MORE << shift
        shift += 7
        if byte < _MORE:
            time += -(number + 1) // 2 if number % 2 else number // 2
            yield time
            number, shift = 0, 0
