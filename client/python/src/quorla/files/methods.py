"""The methods about files that clients and jobs have, blocking and asynchronous."""

from __future__ import annotations

import functools
import os
from collections.abc import Coroutine
from typing import TYPE_CHECKING, Any, Callable, NamedTuple, TypeVar
from urllib.parse import quote

from quorla.files.references import File, Files, as_file
from quorla.files.store import Store, in_thread
from quorla.files.upload import Draft, Source

if TYPE_CHECKING:
    from typing_extensions import Concatenate, ParamSpec

    P = ParamSpec("P")

T = TypeVar("T")


class FilesVersion(NamedTuple):
    """A version of a named set."""

    version: int
    files: Files
    changed_ms: int
    by: str


class FileMethods:
    """For a class that has a `_store`."""

    if TYPE_CHECKING:

        @property
        def _store(self) -> Store: ...

    def put_files(self, source: Source, *, name: str | None = None, ignore: bool = True) -> Files:
        """Uploads a directory, or a dict of paths and their content. Only what the cluster lacks is sent.

        With `name`, the set becomes the newest version of that name. With `ignore`, a directory's `.git`, `.env*`,
        credentials, and what git or `.quorlaignore` excludes, are skipped.
        """
        files = Draft(self._store, ignore=ignore).add_source(source).upload()
        if name is not None:
            self._store.change("PUT", _named(name), {"set": files.digest})
        return files

    def put_file(self, path: str | os.PathLike[str], content: str | bytes | None = None) -> File:
        """Uploads a local file; or `content`, as a file with this path."""
        if content is None and os.path.isdir(path):
            raise IsADirectoryError(f"{os.fspath(path)!r} is a directory: upload it with put_files")
        draft = Draft(self._store).add_source(path if content is None else {os.fspath(path): content})
        return as_file(draft.upload(), draft.origins[0].entry)

    def get_files(self, reference: str, *, partial: bool = False) -> Files:
        """Looks up `NAME`, `NAME@VERSION`, a digest, or `job:ID` for what a job has saved. Nothing is downloaded.
        Raises Refused if that job, or a task of that array, has not succeeded, unless `partial` is set.
        """
        return look_up(self._store, reference, partial=partial)

    def files_names(self) -> dict[str, Files]:
        """All named sets, in their newest versions."""
        names, query = {}, ""
        while True:
            page = self._store.ask("GET", f"/v1/file-names{query}")
            names.update({named["name"]: _versions(self._store, named)[0].files for named in page["names"]})
            if not page["next"]:
                return names
            query = f"?after={quote(page['next'])}"

    def files_versions(self, name: str) -> list[FilesVersion]:
        """The versions of a named set, newest first."""
        return _versions(self._store, self._store.ask("GET", _named(name)))

    def roll_back_files(self, name: str, version: int | None = None) -> FilesVersion:
        """Adds a version with the content of an earlier one, by default of the one before the newest."""
        return _versions(self._store, self._store.change("POST", f"{_named(name)}/rollback", {"version": version}))[0]

    def remove_files_name(self, name: str) -> None:
        """Removes a name with all versions. Their sets expire when no job needs them."""
        self._store.change("DELETE", _named(name))


def _awaited(method: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    @functools.wraps(method)
    async def awaited(self: Any, /, *arguments: P.args, **options: P.kwargs) -> T:
        return await in_thread(lambda: method(self, *arguments, **options))

    return awaited


class AsyncFileMethods:
    """The same methods, to be awaited."""

    put_files = _awaited(FileMethods.put_files)
    put_file = _awaited(FileMethods.put_file)
    get_files = _awaited(FileMethods.get_files)
    files_names = _awaited(FileMethods.files_names)
    files_versions = _awaited(FileMethods.files_versions)
    roll_back_files = _awaited(FileMethods.roll_back_files)
    remove_files_name = _awaited(FileMethods.remove_files_name)


def look_up(store: Store, reference: str, *, partial: bool = False) -> Files:
    """The set that a reference stands for now."""
    query = "?partial=true" if partial else ""
    return Files(store.ask("GET", f"/v1/files/{_segment(reference)}{query}")["digest"], store)


def _named(name: str) -> str:
    return f"/v1/file-names/{_segment(name)}"


def _segment(name: str) -> str:
    if not name.strip("."):
        raise ValueError(f"{name!r} can't be the name of a file set")
    return quote(name, safe="")


def _versions(store: Store, named: Any) -> list[FilesVersion]:
    return [
        FilesVersion(told["version"], Files(told["digest"], store), told["changed_ms"], told["by"])
        for told in named["versions"]
    ]
