"""Stands in for the package that `chat.py` imports: a model that looks up an order, and then reports its state."""

import contextlib
import json
from types import SimpleNamespace as Object


class Stream(list):
    def __init__(self, message):
        super().__init__(Object(type="content.delta", delta=letter) for letter in message.get("content", ""))
        self.message = message

    def get_final_completion(self):
        return Object(choices=[Object(message=Object(to_dict=lambda exclude_none: self.message))])


def stream(model, messages, tools):
    if messages[-1]["role"] == "user":
        call = {"id": "1", "function": {"name": "find_order", "arguments": '{"number": 7}'}}
        return contextlib.nullcontext(Stream({"role": "assistant", "tool_calls": [call]}))
    state = json.loads(messages[-1]["content"])["state"]
    return contextlib.nullcontext(Stream({"role": "assistant", "content": f"{state}, after {len(messages)} messages"}))


def OpenAI():
    return Object(chat=Object(completions=Object(stream=stream)))
