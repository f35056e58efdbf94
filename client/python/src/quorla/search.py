"""The part of a client that looks into jobs: their inputs, and searches for a text."""

from __future__ import annotations

import logging
from collections.abc import AsyncGenerator, Mapping, Sequence
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, urlencode

from quorla import values
from quorla.administration import filter_query
from quorla.costs import Costs
from quorla.errors import QuorlaError
from quorla.files import Store, large
from quorla.payload import to_bytes
from quorla.types import JobValue, SearchMatch, SearchPage

log = logging.getLogger("quorla")


class Search(Costs):
    """The methods of a client for inputs and searches."""

    if TYPE_CHECKING:

        @property
        def _store(self) -> Store: ...

    async def input(self, job: str, *, archive: bool = False) -> Any:
        """The input of a call or step, as a value. For a command or a run, its bytes. Unless the job is the caller's
        own, that needs a token with the permission for inputs.
        """
        shown: JobValue = await self.ask("GET", f"{root(archive)}/jobs/{quote(job, safe='')}/input")
        file = shown["file"]
        given = await self.link.offload(large.read_input, self.link.store, file["set"]) if file else None
        given = to_bytes(shown["value"] or "") if given is None else given
        return values.loads(given or b"null", Any, "input", self._store) if shown["is_json"] else given

    async def search(
        self,
        text: str,
        /,
        *,
        regex: bool = False,
        ignore_case: bool = False,
        parts: Sequence[str] = (),
        lines_max: int | None = None,
        labels: Mapping[str, str] | None = None,
        archive: bool = False,
        partial: bool = False,
        **filters: str | int,
    ) -> AsyncGenerator[SearchMatch, None]:
        """The lines with this text in jobs, as they are found, the newest job first. `parts` are some of name, error,
        input, result and output. Each job gives `lines_max` lines, by default 10. The rest is as in `list`.

        What could not be searched is logged to the logger `quorla`. `search_pages` has it as data.
        """
        warned: set[str] = set()
        gap = None
        pages = self.search_pages(
            text,
            regex=regex,
            ignore_case=ignore_case,
            parts=parts,
            lines_max=lines_max,
            labels=labels,
            archive=archive,
            **filters,
        )
        async for page in pages:
            for warning in sorted(_warnings(page) - warned):
                log.warning("search jobs: %s", warning)
                warned.add(warning)
            gap = gap or page.get("incomplete")
            for one in page["matches"]:
                yield one
        if gap and not partial:
            raise archive_incomplete("search jobs", gap)

    async def search_pages(
        self,
        text: str,
        /,
        *,
        regex: bool = False,
        ignore_case: bool = False,
        parts: Sequence[str] = (),
        lines_max: int | None = None,
        labels: Mapping[str, str] | None = None,
        archive: bool = False,
        **filters: str | int,
    ) -> AsyncGenerator[SearchPage, None]:
        """Like `search`, but gives whole pages, which also name the nodes that did not answer."""
        part = parts if isinstance(parts, str) else ",".join(parts)
        asked = {"text": text, "regex": regex, "ignore_case": ignore_case, "part": part, "lines_max": lines_max}
        asked.update(filters)
        while True:
            query = filter_query(labels, {name: it for name, it in asked.items() if it is not None})
            page: SearchPage = await self.ask("GET", f"{root(archive)}/search?{urlencode(query)}")
            yield page
            if page["next"] is None:
                return
            asked["cursor"] = page["next"]


def root(archive: bool) -> str:
    """The beginning of the routes that read jobs."""
    return "/v1/archive" if archive else "/v1"


def archive_incomplete(attempt: str, why: str) -> QuorlaError:
    """The error at the end of a list or search that may lack jobs."""
    return QuorlaError(f"{attempt}: {why}", code="archive_incomplete", hint="To accept this, pass partial=True.")


def _warnings(page: SearchPage) -> set[str]:
    warnings = {
        f"the node {silent['node']} did not answer ({silent['reason']}), so matches may be missing"
        for silent in page["silent_nodes"]
        if silent["outputs_missing"]
    }
    if page["outputs_expired"]:
        warnings.add("some output is no longer kept")
    if page["inputs_withheld"]:
        warnings.add("some inputs were left out: they need a token with the permission for inputs")
    if page["jobs_with_more"]:
        warnings.add("some jobs have more matching lines than lines_max")
    return warnings
