"""The request for one step, made from the arguments of `job.call`, `job.run`, `job.ask` and `job.step`."""

from __future__ import annotations

import asyncio
import json
import os
import re
import unicodedata
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Literal, Union

from quorla import jobs, values
from quorla.amounts import Duration, to_seconds
from quorla.events import EventKey, key_text
from quorla.offer import Called, offer_of
from quorla.payload import cut, to_json
from quorla.replay import StepPosition, digest
from quorla.values.fields import UNKNOWN, Field, fields, has_factories, parent_of
from quorla.values.unset import UNSET, all_unmarked

if TYPE_CHECKING:
    from quorla.order import Wait

NAME_BYTES_MAX = 128
LOCAL_INPUT_CHARS_MAX = 16 * 1024
"""Of longer arguments of `job.step`, only a digest is recorded, unless an undo needs them."""

NO_DEFAULT: Any = object()
"""`job.receive` has no `otherwise`. None is a value like any other."""

When = Literal["end", "failure"]
Undo = Union[Called, Sequence[str], dict[str, Any]]
"""A function or its name, a command, or a job of `quorla.call` or `quorla.job`."""

_NAME = re.compile(r"[\w ./:-]+")
_SANDBOX = ("sandbox", "network", "allow_functions", "image", "seccomp")
_FILES = ("files", "workspace", "workspace_files")
_SURROUNDINGS = ("working_directory", "env", "secrets", "run_as", "constraints", *_FILES, *_SANDBOX)
"""What a command that undoes another one has in common with it."""


class MapOptions(jobs.Options, total=False):
    """Options of `job.map`."""

    version: str | None
    undo: Undo | None


class CallOptions(MapOptions, total=False):
    """Options of `job.call`."""

    echo: bool


class Step:
    """The request for one step."""

    def __init__(self, name: str, terms: dict[str, Any]) -> None:
        self.terms = terms
        """Its request, without what depends on the attempt."""
        job = terms.get("job", {})
        self.awaits_event = "event" in terms.get("question", {})
        self.has_key = job.get("key") is not None or self.awaits_event
        """Whether its request must keep its place among others."""
        # A path says nothing about the content of its files, so only the cluster can compare such a step.
        self.has_files = any("files" in part or "save" in part for part in (job, terms.get("undo", {})))
        self.place = StepPosition(name, self._content(), None)
        self.value: Any = None
        """What its input was written from."""
        self.generated: list[Field] = []
        """The ids, times and so on in that value which a `default_factory` has made in this attempt."""
        self.owner: asyncio.Task[Any] | None = None
        """The task that has requested it."""
        self.is_attached = False
        """Whether its files were uploaded."""
        self.is_sent = False
        """Whether this attempt may have started it."""
        self.job: str | None = None
        """Its job, once the cluster has answered."""
        self.is_deadline = False
        """Whether it is the timer of a `job.timeout`, for which alone a function does not give up its slot."""
        self.is_background = False
        """Whether the function continues as soon as it is requested."""
        self.keeps_failure = False
        """Whether the function uses a failure as the result. Only a list that began under 0.4 tells the cluster."""
        self.work: object = None
        """The code of a `job.step`."""
        self.thread: object = None
        """The thread that runs that code, in a plain function."""
        self.is_model = False
        """Whether it is a request to a model, which the client of that model sends."""
        self.wait: Wait | None = None

    @property
    def is_effect(self) -> bool:
        """Sleeps and clean-up steps are no effects."""
        return "when" not in self.terms and self.terms.get("question", {}).get("answers") != ["now"]

    @property
    def call(self) -> str:
        """The same in further tries of this step."""
        return self.place.name if self.is_model else self.place.name + self.place.content

    @property
    def text(self) -> str | None:
        """Its input, if that can have fields."""
        text = self.terms["job"].get("stdin") if "job" in self.terms else self.terms.get("input")
        return text if isinstance(text, str) and "{" in text else None

    @text.setter
    def text(self, text: str) -> None:
        if "job" in self.terms:
            self.terms["job"]["stdin"] = text
        else:
            self.terms["input"] = text

    def written_from(self, value: Any, hint: Any = Any) -> Step:
        """Notes the value of its input."""
        text, given = self.text, UNKNOWN
        if text is None:
            return self
        if hint is not Any and isinstance(value, dict):
            # A dictionary has got the defaults of the function's type.
            with suppress(values.InvalidValue):
                given, value = value, values.loads(text, hint)
        self.value = value
        if has_factories(value):
            found = (field for field in fields(value, json.loads(text), given) if field.is_generated)
            self.generated = [field for field in found if not isinstance(field.plain, (list, dict))]
        if self.generated or UNSET in text:
            # A later attempt must recognise the step, although it has generated other values. Records of 0.4 don't
            # name unset fields.
            plain = all_unmarked(json.loads(text))
            for field in self.generated:
                (parent_of(plain, field.path) or {})[field.path[-1]] = None
            self.text = to_json(plain)
            self.place.content = self._content()
            self.text = text
        return self

    def _content(self) -> str:
        terms, job = self.terms, self.terms.get("job", {})
        known: Any = [job.get(part) for part in ("command", "stdin", "key")] if self.has_files else terms
        if not self.has_files and job.keys() & {"not_before_ms", "context"}:
            # A delay becomes another time in each attempt, and the context may differ too (R173).
            fixed = {name: None if name == "not_before_ms" else job[name] for name in job if name != "context"}
            known = {**terms, "job": fixed}
        return digest(to_json(known))

    @classmethod
    def of_job(cls, job: dict[str, Any], when: When | None, undo: Undo | None) -> Step:
        """A call or a command."""
        called = job.get("function")
        name = job.get("name") or (called["name"] if called else program_name(job))
        terms: dict[str, Any] = {"job": {"output_tail_bytes": jobs.RESULT_BYTES_MAX, **job, "name": name}}
        if when is not None:
            if when not in ("end", "failure"):
                raise ValueError(f'when is "end" or "failure", not {when!r}')
            terms["when"] = when
        if undo is not None:
            terms["undo"] = _undo(undo, job)
        return cls(name, terms)

    @classmethod
    def of_question(cls, text: str, details: Any, within: Duration | None, question: dict[str, Any]) -> Step:
        """A question to people."""
        for part in ("answers", "answered_by"):
            if isinstance(question[part], str):
                raise TypeError("answers and by are lists: ['yes', 'no']")
            question[part] = list(question[part])
        question["within_ms"] = None if within is None else round(to_seconds(within) * 1000)
        job: dict[str, Any] = {"command": [text]}
        if details is not None:
            job["stdin"] = details if isinstance(details, str) else values.describe(details, "details")
        return cls(question_name(text), {"job": job, "question": question}).written_from(details)

    @classmethod
    def of_sleep(cls, kind: str, seconds: Duration, name: str | None = None) -> Step:
        """A sleep or a timeout."""
        question = {"answers": ["now"], "otherwise": "now", "answered_by": []}
        return cls.of_question(kind if name is None else f"{kind} {name}", None, seconds, question)

    @classmethod
    def of_event(cls, event: str, key: EventKey | None, within: Duration | None, otherwise: Any) -> Step:
        """A wait for an event."""
        if otherwise is not NO_DEFAULT and within is None:
            raise TypeError("otherwise is the result after the time `within`, which is missing")
        default = None if otherwise is NO_DEFAULT else values.describe(otherwise, "otherwise")
        topic = {"name": event, "key": key_text(key)}
        question: dict[str, Any] = {"answers": [], "answered_by": [], "otherwise": default, "event": topic}
        return cls.of_question(f"receive {event}", None, within, question)

    @classmethod
    def of_work(cls, name: str, work: object, arguments: tuple[Any, ...], undo: Undo | None) -> Step:
        """A step in this process. What the cluster would refuse is refused here, before the work has run."""
        if not isinstance(name, str) or not callable(work):
            raise TypeError('job.step takes a name and a function, which it calls: job.step("now", time.time)')
        # Python does not count the vowel signs of many scripts as letters, but the cluster does.
        letters = name if name.isascii() else "".join(one for one in name if unicodedata.category(one)[0] != "M")
        if not _NAME.fullmatch(letters) or len(name.encode()) > NAME_BYTES_MAX:
            allowed = f"letters, digits, spaces and . _ - / :, in at most {NAME_BYTES_MAX} bytes"
            raise ValueError(f"{name!r} is no name of a step: it may have {allowed}")
        written = [_argument(one, is_sent=undo is not None) for one in arguments] or ["null"]
        given = written[0] if len(written) == 1 else f"[{','.join(written)}]"
        value = arguments[0] if len(arguments) == 1 else arguments
        if undo is not None:
            if len(given.encode()) > jobs.RESULT_BYTES_MAX:
                raise ValueError(
                    f"the step {name} has an undo, so its arguments may have {jobs.RESULT_BYTES_MAX} bytes"
                )
            return cls(name, {"name": name, "input": given, "undo": _undo(undo, {})}).written_from(value)
        if len(given) > LOCAL_INPUT_CHARS_MAX:
            given = to_json({"digest": digest(given)})
        return cls(name, {"name": name, "input": given}).written_from(value)


def program_name(job: dict[str, Any]) -> str:
    """The default name of a command: that of its program, or of the image whose own command it runs."""
    if not job["command"] and not job.get("image"):
        raise TypeError("a command is a list of words, which may only be empty with an image")
    path: str = job["command"][0] if job["command"] else job["image"].partition("@")[0]
    return os.path.basename(path)


def question_name(text: str) -> str:
    """The name under which the cluster records a question."""
    asked = text.strip().rstrip("?")
    if _NAME.fullmatch(asked) and len(asked.encode()) <= NAME_BYTES_MAX:
        return asked
    mark = f"-{digest(text)[:6]}"
    return cut("".join(one if _NAME.match(one) else "-" for one in asked), NAME_BYTES_MAX - len(mark)) + mark


def _argument(value: Any, *, is_sent: bool) -> str:
    """An argument is only compared, unless it is sent to an undo."""
    try:
        described = values.describe(value)
    except values.InvalidValue:
        # Such as a connection: the work can use it, and it is not compared.
        return "null"
    return values.dumps(value, Any, "input") if is_sent else described


def _undo(undo: Undo, step: dict[str, Any]) -> dict[str, Any]:
    if isinstance(undo, dict):
        return {name: value for name, value in undo.items() if (name, value) != ("stdin", "null")}
    if isinstance(undo, str) or callable(undo):
        # It may run days later, when no worker has today's version.
        return {"function": {"name": undo if isinstance(undo, str) else offer_of(undo).name}}
    shared = {name: step[name] for name in _SURROUNDINGS if name in step and "command" in step}
    return {**shared, **jobs.job(undo)}
