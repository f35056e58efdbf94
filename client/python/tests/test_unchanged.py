"""Values arrive unchanged, or are refused: models and dataclasses that lose something in their JSON."""

import json
import uuid
from dataclasses import InitVar, dataclass, field
from datetime import date, datetime, timedelta
from decimal import Decimal
from functools import cached_property
from pathlib import Path
from threading import Lock
from types import MappingProxyType
from typing import Annotated, Any, Literal, Optional, Union
from zoneinfo import ZoneInfo

import pydantic
import pytest
from pydantic import BaseModel, Field, SecretStr

import quorla
from quorla import Done, InvalidValue, testing
from quorla.step import Step
from quorla.values import describe, dumps, loads, record, recorded

DAY = date(2027, 3, 1)
LONG = "12345678901234567.89"


class Patch(BaseModel, extra="forbid"):
    name: Optional[str] = None
    email: Optional[str] = Field(default=None, alias="Email")
    is_active: bool = True
    tags: list[str] = Field(default_factory=list)


class Stamped(Patch):
    id: uuid.UUID = Field(default_factory=uuid.uuid4)


class Patches(BaseModel):
    by_id: dict[int, list[Union[Stamped, int]]]


@dataclass
class Taxed:
    cents: int

    def __post_init__(self) -> None:
        self.cents = round(self.cents * 1.19)


@dataclass
class Fees:
    items: list[int]

    def __post_init__(self) -> None:
        self.items.append(5)


@dataclass
class Hashed:
    user: str
    password: InitVar[str]


@dataclass
class Tidy:
    name: str
    length: int = field(init=False)

    def __post_init__(self) -> None:
        self.name = self.name.strip()
        self.length = len(self.name)
        self.lock = Lock()

    @cached_property
    def title(self) -> str:
        return self.name.title()


@dataclass
class Point:
    x: int


@dataclass
class Origin(Point):
    pass


Doubled = Annotated[int, pydantic.AfterValidator(lambda cents: cents * 2)]


class Validated(BaseModel):
    cents: Doubled


class Options(BaseModel):
    dry_run: bool = Field(default=False, exclude=True)
    _token: str = ""


class Login(BaseModel):
    password: SecretStr


class Masked(BaseModel):
    password: Annotated[str, pydantic.PlainSerializer(lambda _: "x")]


class Animal(BaseModel):
    name: str = ""


class Dog(Animal):
    breed: str


class Cat(Animal):
    pass


class Zoo(BaseModel):
    animals: list[Animal]


class Loose(BaseModel, extra="allow"):
    more: dict[str, Any] = Field(default_factory=dict)
    when: Union[str, date] = ""


class Usual(BaseModel):
    kind: Literal["usual"] = "usual"
    name: Annotated[str, pydantic.AfterValidator(str.strip)]
    at: datetime
    url: pydantic.HttpUrl
    folder: Path = "out"  # type: ignore[assignment]
    _lock: Any = pydantic.PrivateAttr(default_factory=Lock)

    @pydantic.computed_field
    def initial(self) -> str:
        return self.name[0]


class Price(BaseModel, strict=True):
    amount: Decimal = Field(validation_alias=pydantic.AliasChoices("total", "amount"))
    others: frozenset[Decimal]
    share: float
    id: uuid.UUID = Field(default_factory=uuid.uuid4)


def changed(value: Any, **attributes: Any) -> Any:
    for name, item in attributes.items():
        setattr(value, name, item)
    return value


def through_step(value: Any) -> Any:
    return recorded(record(value, lambda: None), lambda: None)


@pytest.mark.parametrize(
    ("value", "message"),
    [
        (Taxed(1000), r"\.cents: it would arrive changed"),
        (Fees([]), r"\.items: it would arrive changed"),
        (Hashed("ann", "hunter2"), ": Hashed refuses it"),
        (changed(Point(1), y=2), r"\.y: it is not a field"),
        (Validated(cents=1), r"\.cents: it would arrive changed"),
        (Options(dry_run=True), r"\.dry_run: Options leaves it out"),
        (changed(Options(), _token="hunter2"), r"\._token: Options leaves it out"),
        (SecretStr("hunter2"), ": a secret is never stored"),
        (Login(password=SecretStr("hunter2")), r"\.password: a secret is never stored"),
        (Loose(more={"a": SecretStr("hunter2")}), r"\.more\.a: a secret is never stored"),
        (Masked(password="hunter2"), r"\.password: it would arrive changed"),
        (Zoo(animals=[Dog(breed="pug")]), r"\.animals\[0\]: it would arrive as Animal, not as Dog"),
        (Zoo(animals=[Cat()]), r"\.animals\[0\]: it would arrive as Animal, not as Cat"),
        (Loose(when=DAY), r"\.when: it would arrive as str, not as date"),
        (Loose(more={"a": float("inf")}), r"\.more\.a: "),
    ],
    ids=lambda given: type(given).__name__,
)
def test_a_value_that_would_arrive_changed_is_refused_on_each_way(value: Any, message: str) -> None:
    before, hint = repr(value), list[type(value)]  # type: ignore[misc]

    def hinted() -> Any: ...

    hinted.__annotations__["return"] = hint
    for way in (lambda it: dumps(it, hint), dumps, through_step, lambda it: record(it, hinted)):
        with pytest.raises(InvalidValue, match=rf"^\w+\[0\]{message}") as raised:
            way([value])
        assert "hunter2" not in str(raised.value)
    assert (repr(value), "hunter2" in describe(value)) == (before, False)


@pytest.mark.parametrize(
    ("value", "hint", "message"),
    [
        (Origin(0), Point, "would lose its class"),
        (Cat(), Animal, "would lose its class"),
        ({"cents": 1000}, Taxed, "would arrive changed"),
        (1, Doubled, "would arrive changed"),
        ([b"abc"], Union[list[str], list[bytes]], "would arrive as another list"),
        (2**53 + 1, float, "expected a finite number"),
        (timedelta(days=999_999, microseconds=1), timedelta, "expected a timedelta"),
    ],
)
def test_a_hint_that_would_change_a_value_refuses_it(value: Any, hint: Any, message: str) -> None:
    with pytest.raises(InvalidValue, match=message):
        dumps(value, hint)


def test_code_that_accepts_its_own_result_is_no_reason_to_refuse() -> None:
    tidy = Tidy(" ann ")
    assert tidy.title == "Ann"
    twice = datetime(2027, 10, 31, 2, 30, fold=1, tzinfo=ZoneInfo("Europe/Berlin"))
    usual = Usual(name=" ann ", at=twice, url=pydantic.HttpUrl("https://a.example"))
    for value in (tidy, usual, Options(dry_run=False), Loose.model_validate({"a": [1]}), Zoo(animals=[Animal()])):
        assert describe(loads(dumps(value), type(value))) == describe(through_step(value)) == describe(value)


def test_an_open_field_arrives_as_plain_json_but_a_step_keeps_types_or_refuses() -> None:
    loose = Loose(more={"day": DAY, "counts": {1: 2}})
    assert loads(dumps(loose), Loose).more == {"day": "2027-03-01", "counts": {"1": 2}}
    with pytest.raises(InvalidValue, match=r"more\.day: it would arrive as str"):
        through_step(loose)

    class Day(date):
        pass

    assert through_step(MappingProxyType({"a": Day(2027, 3, 1)})) == {"a": DAY}


def test_unset_fields_stay_unset_and_other_readers_get_all_fields() -> None:
    stamped = Stamped(name="Anne", Email=None)
    for value in (Patch(name="Anne"), stamped, Patches(by_id={7: [1, stamped]})):
        for back in (loads(dumps(value), type(value)), through_step(value)):
            assert (back, back.model_dump(exclude_unset=True)) == (value, value.model_dump(exclude_unset=True))
        for hint in (Any, dict[str, Any]):
            assert loads(dumps(value), hint) == value.model_dump(mode="json", by_alias=True)
    assert loads(dumps(Animal()), dict[str, str]) == {"name": ""}


def test_a_caller_cannot_pass_another_value_as_unset() -> None:
    given = {"is_active": False, "tags": ["admin"], "name": None, "$pydantic_unset": ["is_active", "tags", "name", []]}
    assert loads(json.dumps(given), Patch).model_fields_set == {"is_active", "tags"}


def test_a_long_number_reaches_a_decimal_with_all_digits() -> None:
    back = loads(f"[{LONG},{LONG},{LONG}]", tuple[Decimal, float, Any])
    assert [(type(one), one) for one in back] == [(Decimal, Decimal(LONG)), *[(float, float(LONG))] * 2]
    price = loads(f'{{"total":{LONG},"others":[{LONG},{"9" * 25}],"share":{LONG}}}', Price)
    assert (price.amount, price.others, price.share) == (Decimal(LONG), {Decimal(LONG), 10**25 - 1}, float(LONG))


def test_records_and_steps_of_the_last_release_stay_as_they_were() -> None:
    old = '{"name":"Anne","Email":null,"is_active":true,"tags":[]}'
    assert recorded(f'{{"$python":"{__name__}:Patch","value":{old}}}', lambda: None) == Patch(name="Anne")
    assert recorded(f'{{"$python":"{__name__}:Taxed","value":{{"cents":1190}}}}', lambda: None).cents == 1416
    patch = Patch(name="Anne")
    now = Step.of_job(quorla.call("apply", patch), None, None).written_from(patch)
    assert now.text != old
    assert now.place.content == Step.of_job(quorla.call("apply", json.loads(old)), None, None).place.content
    argument = Step.of_work("login", print, (Login(password=SecretStr("hunter2")),), None)
    assert argument.text == '{"password":"**********"}'
    with pytest.raises(InvalidValue, match="a secret"):
        Step.of_work("login", print, (Login(password=SecretStr("hunter2")),), "logout")


def test_a_patch_is_the_same_in_each_attempt_after_inputs_steps_events_and_undos() -> None:
    worker = quorla.Worker()
    seen: list[tuple[uuid.UUID, set[str]]] = []

    def see(*patches: Stamped) -> None:
        seen.extend((patch.id, set(patch.model_fields_set)) for patch in patches)

    @worker.function
    async def echo(patch: Stamped, _job: quorla.AsyncJob) -> Stamped:
        return patch

    @worker.function
    async def revert(done: Done[Stamped, Stamped], _job: quorla.AsyncJob) -> None:
        see(done.input, done.result)

    @worker.function
    async def update(patch: Stamped, job: quorla.AsyncJob) -> None:
        see(patch, await job.call(echo, patch), await job.step("keep", lambda it: it, patch, undo=revert))
        await job.publish("patched", patch)
        see(await job.receive("patched", of=Stamped))
        await job.sleep("1h")
        raise quorla.Failure("undo it", retry=False)

    run = testing.Cluster(worker).run("update", {"name": "Anne"})
    assert "undo it" in str(run.failure)
    assert len(seen) >= 10
    assert seen == [(seen[0][0], {"name"})] * len(seen)
