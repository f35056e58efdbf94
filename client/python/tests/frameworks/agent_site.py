"""A real cluster with a scripted provider, on which each agent must survive a replay."""

from __future__ import annotations

import atexit
import functools
import gc
import inspect
import json
import os
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Callable, Union
from unittest import mock

from cluster import PROGRAM
from provider import Provider, Reply, Scripted
from working import eventually

import quorla
from quorla.testing import Cluster, DevCluster, Run
from quorla.testing.fakes import Fake

gc.set_threshold(200_000)  # The frameworks have a million objects, which each full collection visits.
_open = ExitStack()
atexit.register(_open.close)
DIRECT = _open.enter_context(Provider())
"""The frameworks take it for OpenAI and Anthropic, so it gets the requests that pass the cluster by."""
os.environ.update(
    OPENAI_BASE_URL=DIRECT.url,
    OPENAI_API_KEY="unused",
    ANTHROPIC_BASE_URL=DIRECT.url.removesuffix("/v1"),
    ANTHROPIC_API_KEY="unused",
    OPENAI_AGENTS_DISABLE_TRACING="1",
    LANGSMITH_TRACING="false",
)
_NODE_ENV = dict(os.environ)
# Each attempt makes clients, which would each parse all certificates. A directory is read only on demand.
os.environ.pop("SSL_CERT_FILE", None)
os.environ["SSL_CERT_DIR"] = _open.enter_context(tempfile.TemporaryDirectory())
FORMATS = ["", 'format = "anthropic"']
MCP_SERVER = str(Path(__file__).with_name("mail_server.py"))

Answer = Union[str, Callable[[str], str]]
"""A callable gets the question."""


def calls(*tools: tuple[str, dict[str, Any]], ids: str | None = None) -> Any:
    """An answer that calls these tools. `ids` is the pattern of their ids, which are otherwise unique."""
    return Reply(tools=tools, call_id=f"call_{os.urandom(4).hex()}_{{}}" if ids is None else ids)


class Site:
    """The model `smart` speaks all formats."""

    def __init__(self) -> None:
        self.provider = _open.enter_context(Provider())
        with mock.patch.dict(os.environ, _NODE_ENV, clear=True):  # A node needs the certificates.
            self.cluster = _open.enter_context(DevCluster(program=PROGRAM))
        file = Path(_open.enter_context(tempfile.TemporaryDirectory())) / "models.toml"
        tables = [self.provider.table("smart", more=more) for more in FORMATS]
        file.write_text('name = "models"\n' + "".join(tables))
        self.cluster.quorla("apply", file, "--wait")

    def script(self, *replies: Scripted) -> None:
        self.provider.requests.clear()
        self.provider.script("smart", *replies)

    def run(self, agent: Callable[[Any], Any], replies: Sequence[Scripted], answers: Sequence[Answer] = ()) -> Run:
        """Fails the first attempt that gets to the agent's end. The next one must get there without paying again."""
        worker, results = quorla.Worker(), []

        def again(result: Any) -> Any:
            results.append(result)
            if len(results) == 1:
                raise quorla.Failure("again", retry_after=0)
            return result

        async def awaited(_: None, job: quorla.AsyncJob) -> Any:
            return again(await agent(job))

        def plain(_: None, job: quorla.Job) -> Any:
            return again(agent(job))

        name = f"agent-{os.urandom(4).hex()}"
        worker.function(name, attempts=3, backoff="1ms")(awaited if inspect.iscoroutinefunction(agent) else plain)
        self.script(*replies)
        with self.cluster.serve(worker):
            run = self.cluster.start(name)
            for answer in answers:
                self.answer(run, answer)
            run.wait()
        assert len(self.provider.requests) == len(replies), run
        assert results[1:] == results[:1]
        return run

    def answer(self, run: Run, answer: Answer) -> None:
        """Answers after the job has given up its slot, so that the function begins again."""
        question = run.question()
        eventually(lambda: self.cluster.client.info(run.id)["phase"] == "waiting")
        question.answer(answer if isinstance(answer, str) else answer(question.name))

    def told(self) -> str:
        """The last request to the model."""
        return json.dumps(self.provider.requests[-1].body)

    def paths(self) -> set[str]:
        return {request.path.partition("?")[0] for request in self.provider.requests}


@functools.cache
def site() -> Site:
    """All tests share it."""
    return Site()


def names(run: Run) -> list[str]:
    """The steps other than requests to models, without the ids of calls."""
    return ["/".join(step.name.split("/")[:2]) for step in run.steps if not step.name.startswith("model/")]


def refusal(run: Run) -> str:
    assert run.failure, run
    return run.failure.message


def in_memory(agent: Callable[[Any], Any], *answers: Any) -> tuple[Run, Fake]:
    """Starts the agent on a cluster in memory, where it begins again after each step. Also returns its model."""
    worker = quorla.Worker()

    async def awaited(_: None, job: quorla.AsyncJob) -> Any:
        return await agent(job)

    def plain(_: None, job: quorla.Job) -> Any:
        return agent(job)

    worker.function("agent", attempts=3)(awaited if inspect.iscoroutinefunction(agent) else plain)
    cluster = Cluster(worker)
    model = cluster.model("smart", *answers or ["Done"])
    return cluster.start("agent"), model
