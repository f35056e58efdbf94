"""The adapters with a version of their framework in which a private name has gone."""

import importlib
import runpy

import pytest


@pytest.mark.parametrize(
    ("adapter", "name"),
    [
        ("openai_agents", "agents.FunctionTool._is_agent_tool"),
        ("pydantic_ai", "pydantic_ai.RunContext._tool_call_order"),
        ("langgraph", "langgraph.prebuilt.ToolNode._run_one"),
    ],
)
def test_it_is_refused_at_the_import(adapter: str, name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    file = importlib.import_module(f"quorla.frameworks.{adapter}").__file__
    monkeypatch.delattr(name)
    with pytest.raises(ImportError, match=f"has no .*{name.rpartition('.')[2]}, durable. Upgrade quorla"):
        runpy.run_path(str(file))
