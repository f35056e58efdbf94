"""The official packages of OpenAI and Anthropic for Python and Node, through Quorla, against llama.cpp with a real model.

Its arguments are the program of Quorla, llama-server, and a model in a GGUF file.
"""

from __future__ import annotations

import contextlib
import json
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Literal

import anthropic
import openai
import pydantic
import quorla
from quorla.testing import DevCluster

HERE = Path(__file__).parent
TEMPLATE = str(HERE / "chat.jinja")
START_WITHIN = 120
ASKED = {
    "model": "smart",
    "messages": [{"role": "user", "content": "What is the capital of France?"}],
    "temperature": 0,
    "max_tokens": 80,
}
CITY = {"type": "object", "properties": {"city": {"enum": ["Paris", "Rome"]}}, "required": ["city"]}
TOOLS = [{"type": "function", "function": {"name": "weather", "description": "The weather", "parameters": CITY}}]


class Capital(pydantic.BaseModel):
    city: Literal["Paris", "Rome"]


@contextlib.contextmanager
def llama(program: str, model: str, *flags: str) -> Iterator[str]:
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    url = f"http://127.0.0.1:{port}/v1"
    command = [program, "--model", model, "--host", "127.0.0.1", "--port", str(port), "--ctx-size", "2048", *flags]
    with tempfile.NamedTemporaryFile("w+") as log, subprocess.Popen(command, stdout=log, stderr=log) as server:
        try:
            deadline = time.monotonic() + START_WITHIN
            while "server is listening" not in (said := Path(log.name).read_text(errors="replace")):
                assert server.poll() is None and time.monotonic() < deadline, said
                time.sleep(0.2)
            yield url
        finally:
            server.terminate()


def from_python(cluster: DevCluster) -> None:
    llm = openai.OpenAI(**cluster.client.openai)
    said = llm.chat.completions.create(**ASKED)
    print("answer:", said.choices[0].message.content)
    assert "Paris" in said.choices[0].message.content
    cost = cluster.client.info(said._request_id)["cost"]
    print("cost:", cost)
    assert (cost["input_tokens"], cost["output_tokens"]) == (said.usage.prompt_tokens, said.usage.completion_tokens)
    pieces = [chunk.choices[0].delta.content or "" for chunk in llm.chat.completions.create(**ASKED, stream=True)]
    print("stream:", pieces)
    assert len(pieces) > 3 and "Paris" in "".join(pieces)
    capital = llm.chat.completions.parse(**ASKED, response_format=Capital).choices[0].message.parsed
    print("structured output:", capital)
    assert capital
    order = {**ASKED, "messages": [{"role": "user", "content": "Call the tool weather for the city Paris."}]}
    [call] = llm.chat.completions.create(**order, tools=TOOLS, tool_choice="required").choices[0].message.tool_calls
    print("tool:", call.function)
    assert call.function.name == "weather"
    vector = llm.embeddings.create(model="near", input="Paris").data[0].embedding
    print("embedding:", len(vector), "numbers")
    assert any(vector)


def in_other_formats(cluster: DevCluster) -> None:
    """Each request is made twice by a function that begins again, and paid once."""
    worker, seen = quorla.Worker(), []
    question, order = ASKED["messages"], [{"role": "user", "content": "Call the tool weather for the city Paris."}]

    @worker.function(attempts=2, backoff="1ms")
    def talk(_: None, job: quorla.Job) -> None:
        responses, messages = openai.OpenAI(**job.openai).responses, anthropic.Anthropic(**job.anthropic).messages
        asked = {"model": "smart", "max_output_tokens": 80, "temperature": 0}
        whole = responses.create(**asked, input=question)
        # llama.cpp's events have no `content_index`, which `responses.stream` needs.
        streamed = [*responses.create(**asked, input=question, stream=True)][-1].response
        tools = [{"type": "function", **TOOLS[0]["function"]}]
        *_, end = responses.create(**asked, input=order, tools=tools, tool_choice="required", stream=True)
        call = end.response.output[-1]
        said = {"responses": [whole.output_text, streamed.output_text, call.name]}
        asked = {"model": "smart", "max_tokens": 80, "extra_body": {"temperature": 0}}
        whole = messages.create(**asked, messages=question)
        with messages.stream(**asked, messages=question) as stream:
            text = stream.get_final_text()
        tools = [{"name": "weather", "description": "The weather", "input_schema": CITY}]
        with messages.stream(**asked, messages=order, tools=tools, tool_choice={"type": "any"}) as stream:
            call = stream.get_final_message().content[-1]
        counted = messages.count_tokens(model="smart", messages=question).input_tokens
        seen.append({**said, "messages": [whole.content[0].text, text, call.name], "tokens": counted, "id": call.id})
        if job.attempt == 1:
            raise quorla.Failure("it begins again")

    with cluster.serve(worker):
        run = cluster.run(talk)
    cost = cluster.client.info(run.id)["cost"]
    print("other formats:", seen, cost)
    assert run.state == "succeeded" and seen[0] == seen[1] and (cost["requests"], cost["estimated"]) == (6, "0")
    for whole, streamed, tool in (seen[0]["responses"], seen[0]["messages"]):
        assert "Paris" in whole and "Paris" in streamed and tool == "weather"


def from_a_function(cluster: DevCluster) -> None:
    worker, seen = quorla.Worker(), []

    @worker.function(attempts=2, backoff="1ms")
    def invent(_: None, job: quorla.Job) -> None:
        chunks = openai.OpenAI(**job.openai).chat.completions.create(**{**ASKED, "temperature": 2}, stream=True)
        seen.append("".join(chunk.choices[0].delta.content or "" for chunk in chunks))
        if job.attempt == 1:
            raise quorla.Failure("it begins again")

    with cluster.serve(worker):
        run = cluster.run(invent)
    print("a random answer, and its replay:", seen)
    assert run.state == "succeeded" and seen[0] == seen[1] and cluster.client.info(run.id)["cost"]["requests"] == 1


def in_a_trial(cluster: DevCluster) -> None:
    """A changed prompt makes the model refund another order in one run. The trial finds that run, and refunds nothing."""
    worker, refunds, meant = quorla.Worker(), [], {"Paris": "Paris", "Rome": "Rome"}

    @worker.function(trials=True)
    def support(city: str, job: quorla.Job) -> None:
        # The small model follows a schema better than a prompt.
        schema = {**CITY, "properties": {"city": {"enum": [meant[city]]}}}
        tools = [{"type": "function", "function": {"name": "refund", "description": "Refunds", "parameters": schema}}]
        order = {
            **ASKED,
            "messages": [{"role": "user", "content": f"Call the tool refund for the city {meant[city]}."}],
        }
        said = openai.OpenAI(**job.openai).chat.completions.create(**order, tools=tools, tool_choice="required")
        call = said.choices[0].message.tool_calls[0]
        job.step(f"tool/refund/{call.id}", refunds.append, json.loads(call.function.arguments))

    with cluster.serve(worker):
        past = {cluster.run(support, city).id: city for city in meant}
        meant["Rome"] = "Paris"
        flags = ["--function", "support", "--model", "smart=cheap", "--budget", "1", "-o", "json"]
        command = [cluster.program, "job", "trial", *flags]
        ran = subprocess.run(command, env=cluster.env, stdout=subprocess.PIPE, check=False)
    pairs = {past[pair["job"]]: pair for pair in json.loads(ran.stdout)["pairs"]}
    print("trial:", pairs)
    assert (ran.returncode, pairs["Paris"]["outcome"], pairs["Rome"]["outcome"]) == (10, "same", "other_calls")
    assert refunds == [{"city": "Paris"}, {"city": "Rome"}] and pairs["Paris"]["after"]["cost"] != "0"


def main(program: str, server: str, model: str) -> None:
    with contextlib.ExitStack() as stack:
        urls = {
            "smart": stack.enter_context(llama(server, model, "--jinja", "--chat-template-file", TEMPLATE)),
            "near": stack.enter_context(llama(server, model, "--embeddings", "--pooling", "mean")),
        }
        urls["cheap"] = urls["smart"]
        cluster = stack.enter_context(DevCluster(program=program))
        file = Path(stack.enter_context(tempfile.TemporaryDirectory())) / "models.toml"
        price = 'format = ["openai", "anthropic"]\nprice = { input = 30, output = 60 }'
        tables = (f'[[models.{name}]]\nurl = "{url}"\nmodel = "local"\n{price}\n' for name, url in urls.items())
        file.write_text('name = "models"\n' + "".join(tables))
        cluster.quorla("apply", file)
        cluster.client.set_budget("5/day")
        from_python(cluster)
        from_a_function(cluster)
        in_other_formats(cluster)
        in_a_trial(cluster)
        settings = cluster.client.openai
        environment = {**cluster.env, "OPENAI_BASE_URL": settings["base_url"], "OPENAI_API_KEY": settings["api_key"]}
        environment |= {
            "ANTHROPIC_BASE_URL": cluster.client.anthropic["base_url"],
            "ANTHROPIC_API_KEY": settings["api_key"],
        }
        # As standard input, so that it finds the packages of that directory.
        script, packages = (HERE / "main.mjs").read_bytes(), HERE.parents[1] / "client/typescript"
        subprocess.run(["node", "--input-type=module"], input=script, cwd=packages, env=environment, check=True)
        print(cluster.quorla("model", "list"))


if __name__ == "__main__":
    main(*sys.argv[1:])
