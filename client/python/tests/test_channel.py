"""Workers and the async client behind a load balancer."""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Iterator
from contextlib import suppress
from urllib.parse import urlsplit

import pytest
from cluster import PATIENCE, Cluster
from working import working

import quorla


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster(3) as made:
        yield made


class Balancer:
    """Sends each connection to the next node. Without `upgrades`, each request has its own connection."""

    def __init__(self, nodes: list[str], upgrades: bool) -> None:
        self._nodes = itertools.cycle(map(urlsplit, nodes))
        self._upgrades = upgrades
        self.clients: list[asyncio.StreamWriter] = []

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError, asyncio.IncompleteReadError, asyncio.CancelledError):
            node, head = next(self._nodes), await reader.readuntil(b"\r\n\r\n")
            if b"/renew" not in head:
                self.clients.append(writer)
            if not self._upgrades:
                lines = [line for line in head.split(b"\r\n") if line and b"upgrade" not in line.lower()]
                head = b"\r\n".join([*lines, b"connection: close", b"", b""])
            answers, requests = await asyncio.open_connection(node.hostname, node.port)
            requests.write(head)
            await asyncio.gather(self._copy(reader, requests), self._copy(answers, writer))

    async def _copy(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while data := await reader.read(65536):
                writer.write(data)
        finally:
            writer.close()


def test_a_route_with_several_formats_answers_in_json(cluster: Cluster) -> None:
    async def main() -> None:
        async with quorla.AsyncClient(list(cluster.nodes()), cluster.token) as client:
            assert len((await client.ask("GET", "/v1/events?from=0&limit=1"))["events"]) == 1

    asyncio.run(main())


@pytest.mark.parametrize("upgrades", [True, False])
def test_all_runs_once_behind_a_load_balancer_that_drops_its_connections(cluster: Cluster, upgrades: bool) -> None:
    balancer = Balancer(list(cluster.nodes()), upgrades)
    ran: list[int] = []

    async def once(number: int, job: quorla.AsyncJob) -> int:
        ran.append(number)
        if number == 5:
            for client in balancer.clients:
                client.transport.abort()
        return number

    async def outer(number: int, job: quorla.AsyncJob) -> int:
        doubled = 2 * await job.call(once, number)
        await job.write(f"got {doubled}")
        return doubled

    async def main() -> None:
        server = await asyncio.start_server(balancer.serve, "127.0.0.1", 0)
        async with quorla.AsyncClient(
            f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}", cluster.token
        ) as client:
            worker = quorla.Worker(client, slots=32)
            worker.function(once)
            worker.function(outer)
            serving = asyncio.create_task(worker.serve())
            calls = [client.call(outer, number, name=f"call{number}") for number in range(10)]
            assert await asyncio.gather(*calls) == list(range(0, 20, 2))
            assert (len(balancer.clients) < 10) == upgrades, "requests share their connections"
            pieces = [piece.data async for piece in client.follow("call5") if isinstance(piece, quorla.Output)]
            assert pieces == [b"got 10"]
            worker.stop()
            await serving
        server.close()

    asyncio.run(asyncio.wait_for(main(), PATIENCE))
    assert sorted(ran) == list(range(10))


def test_an_async_client_serves_one_loop_after_another_and_says_what_is_refused(cluster: Cluster) -> None:
    client = quorla.AsyncClient(cluster.url, cluster.token)
    job = asyncio.run(client.submit(["true"]))
    assert asyncio.run(client.wait(job))["state"] == "succeeded"
    with pytest.raises(quorla.Refused, match="not_found"):
        asyncio.run(client.info("no such job"))
    with pytest.raises(quorla.Refused, match="token"):
        asyncio.run(quorla.AsyncClient(cluster.url, "quorla-token_x").info(job))


def test_both_clients_have_the_same_methods() -> None:
    assert all(name.startswith("_") for name in set(dir(quorla.Client)) ^ set(dir(quorla.AsyncClient)))


@pytest.mark.parametrize("node", range(3))
def test_calls_with_a_key_keep_their_order_whatever_their_size(cluster: Cluster, node: int) -> None:
    client = quorla.Client(cluster.url, cluster.token)
    worker = quorla.Worker(client)

    @worker.function
    def note(message: str, job: quorla.Job) -> str:
        job.state["seen"] = job.state.get("seen", "") + message[0]
        return str(job.state["seen"])

    async def send() -> list[str]:
        async with quorla.AsyncClient(list(cluster.nodes())[node], cluster.token) as client:
            await client.call(note, "opens the connection", key=f"other-{node}")
            messages = (str(number) * (1 if number % 2 else 20_000) for number in range(8))
            return await asyncio.gather(*(client.call(note, text, key=f"ann-{node}") for text in messages))

    with working(worker, client):
        assert asyncio.run(send())[-1] == "01234567"


@pytest.mark.slow
def test_jobs_of_a_workspace_keep_their_order_whatever_their_size(cluster: Cluster) -> None:
    async def send() -> list[quorla.JobId]:
        async with quorla.AsyncClient(cluster.url, cluster.token) as client:
            await client.submit(["true"])
            words = (str(number) * (1 if number % 2 else 20_000) for number in range(8))
            commands = (["sh", "-c", 'printf %.1s "$0" >> seen; cat seen', word] for word in words)
            return await asyncio.gather(*(client.submit(command, workspace="desk") for command in commands))

    last = asyncio.run(send())[-1]
    cluster.quorla("job", "wait", last)
    assert cluster.quorla("job", "logs", last) == "01234567"
