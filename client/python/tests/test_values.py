"""Values, their JSON and their schemas, by type hints."""

from __future__ import annotations

import collections
import copy
import enum
import json
import pickle
import random
import sys
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any, Generic, Literal, NamedTuple, NewType, Optional, TypeVar, Union

import jsonschema  # type: ignore[import-untyped]
import pydantic
import pytest
from needs import leave_out
from typing_extensions import NotRequired, TypeAliasType, TypedDict

from quorla import Done, File, Files, InvalidValue, Worker
from quorla.values import decode, dumps, encode, hints_of, loads, plain_done, record, recorded, schema

T = TypeVar("T")
Name = NewType("Name", str)
Several = TypeAliasType("Several", list[T], type_params=(T,))
DAY = date(2027, 3, 1)
SET = "ab" * 32


class Colour(enum.Enum):
    RED = "red"
    BLUE = 2


class Access(enum.Flag):
    READ = 1
    WRITE = 2


@dataclass
class Tree:
    day: date
    children: list[Tree] = field(default_factory=list)


@dataclass
class Oak(Tree):
    acorns: int = 0


@dataclass(frozen=True)
class Box(Generic[T]):
    items: list[T]
    count: int = field(init=False, default=0)


@dataclass(frozen=True)
class Days(Box[date]):
    pass


class Point(NamedTuple):
    x: int
    day: date


class Row(TypedDict):
    day: date
    note: NotRequired[str]


class Order(pydantic.BaseModel, strict=True):
    day: date = pydantic.Field(alias="Day")


class Rush(Order):
    tags: set[str]


class Renamed(pydantic.BaseModel):
    count: int = pydantic.Field(0, serialization_alias="Count")


class Page(pydantic.BaseModel, Generic[T]):
    first: T


ORDER = Order(Day=DAY)
FORMS: list[tuple[Any, Any, Any]] = [
    (None, None, None),
    (bool, True, True),
    (int, 2**70, 2**70),
    (float, 0.1, 0.1),
    (Name, "é", "é"),
    (bytes, b"\xff\0", "/wA="),
    (date, DAY, "2027-03-01"),
    (datetime, datetime(2027, 3, 1, 2, tzinfo=timezone.utc), "2027-03-01T02:00:00+00:00"),
    (time, time(1, 2, 3, 4), "01:02:03.000004"),
    (timedelta, timedelta(days=1, microseconds=1), 86400.000001),
    (uuid.UUID, uuid.UUID(int=1), "00000000-0000-0000-0000-000000000001"),
    (Decimal, Decimal("1.10"), "1.10"),
    (Path, Path("a/b"), "a/b"),
    (Colour, Colour.BLUE, 2),
    (Access, Access.READ | Access.WRITE, 3),
    (Literal[1, True], True, True),
    (Sequence[date], [DAY], ["2027-03-01"]),
    (Several[date], [DAY], ["2027-03-01"]),
    (frozenset[int], frozenset([16, 9, 2]), [2, 9, 16]),
    (tuple[int, ...], (1, 2), [1, 2]),
    (Point, Point(1, DAY), [1, "2027-03-01"]),
    (Mapping[int, Colour], {7: Colour.RED}, {"7": "red"}),
    (collections.Counter[date], collections.Counter([DAY]), {"2027-03-01": 1}),
    (Row, {"day": DAY, "more": 1}, {"day": "2027-03-01", "more": 1}),
    (Tree, Tree(DAY, [Tree(DAY)]), {"day": "2027-03-01", "children": [{"day": "2027-03-01", "children": []}]}),
    (Days, Days([DAY]), {"items": ["2027-03-01"], "count": 0}),
    (Union[float, int], 3, 3),
    (Union[int, float], 3.0, 3.0),
    (Union[Oak, Tree], Tree(DAY), {"day": "2027-03-01", "children": []}),
    (Union[Order, Rush], Rush(Day=DAY, tags=set("hgfedcba")), {"Day": "2027-03-01", "tags": list("abcdefgh")}),
    (Done[Order, bytes], Done(ORDER, b""), {"input": {"Day": "2027-03-01"}, "result": ""}),
    (Renamed, Renamed(count=3), {"count": 3}),
    (Page[Order], Page[Order](first=ORDER), {"first": {"Day": "2027-03-01"}}),
    (Annotated[int, pydantic.Field(gt=0)], 1, 1),
]
WITH_FILES: list[tuple[Any, Any, Any]] = [
    (Union[Files, File], Files(SET) / "./a//b", {"$files": SET, "path": "a/b"}),
    (Page[Files], Page[Files](first=Files(SET)), {"first": {"$files": SET}}),
]


def assert_same(left: Any, right: Any) -> None:
    assert (type(left), left) == (type(right), right)


@pytest.mark.parametrize(("hint", "value", "plain"), FORMS + WITH_FILES)
def test_a_value_has_one_form_that_fits_its_schema_and_comes_back(hint: Any, value: Any, plain: Any) -> None:
    assert_same(json.loads(dumps(value, hint)), plain)
    assert json.loads(dumps(value)) == plain
    assert_same(decode(plain, hint), value)
    jsonschema.validate(plain, schema(hint))
    assert not jsonschema.Draft202012Validator(schema(hint)).is_valid([[{}]])


def nested(draw: random.Random, depth: int) -> tuple[Any, Any]:
    """A random hint, and a value of it."""
    if depth == 0:
        return draw.choice(FORMS[1:])[:2]
    hint, value = nested(draw, depth - 1)
    other, second = nested(draw, 0)
    shapes: list[tuple[Any, Any, Any]] = [
        (list, hint, [value, value]),
        (tuple, (hint, other), (value, second)),
        (dict, (str, hint), {"$python": value, "value": value}),
        (Optional, hint, value),
        (Done, (other, hint), Done(second, value)),
    ]
    generic, arguments, whole = draw.choice(shapes)
    return generic[arguments], whole


def test_nested_values_come_back_with_and_without_a_hint_and_other_json_is_refused_cleanly() -> None:
    for seed in range(300):
        print("seed", seed)
        draw = random.Random(seed)
        hint, value = nested(draw, draw.randrange(4))
        assert_same(loads(dumps(value, hint), hint), value)
        assert_same(recorded(record(value, lambda: None), lambda: None), value)
        done = f'{{"input":null,"result":{record(value, lambda: None)}}}'.encode()
        assert loads(plain_done(done))["result"] == encode(value)
        jsonschema.Draft202012Validator(schema(hint)).validate(encode(value, hint))
        other = nested(draw, draw.randrange(3))[1]
        for convert, given in ((encode, other), (decode, encode(other))):
            try:
                convert(given, hint)
            except InvalidValue as error:
                assert str(error).startswith("value")


@pytest.mark.parametrize(
    ("convert", "hint", "value", "message"),
    [
        (decode, Tree, {"day": "2027-03-01", "children": [{"day": 7}]}, ".children[0].day: expected a date, not 7"),
        (decode, Optional[Tree], {}, ".day: this field of Tree is missing"),
        (decode, Tree, {"dya": 1}, ".dya: Tree has no such field, only day, children"),
        (decode, dict[str, Order], {"a b": {"Day": "soon"}}, "['a b'].Day: Input should be a valid date"),
        (decode, Annotated[int, pydantic.Field(gt=0)], 0, ": Input should be greater than 0"),
        (decode, int, True, ": expected an integer, not True"),
        (decode, int, 1.5, ": expected an integer, not 1.5"),
        (decode, Colour, "green", ": expected 'red' or 2, not 'green'"),
        (decode, Union[int, date], "x", ": expected an integer or a date, not 'x'"),
        (decode, File, {"$files": SET}, ": expected a quorla.File"),
        (loads, Any, "{", ": it is not JSON"),
        (dumps, date, datetime(2027, 3, 1, 2), ": expected a date"),
        (dumps, list[str], "text", ": expected a list"),
        (dumps, Tree, Oak(DAY), ".acorns: the hint Tree would lose this field"),
        (dumps, Order, Rush(Day=DAY, tags=set()), ".tags: the hint Order would lose this field"),
        (dumps, Union[str, bytes], b"abc", ": b'abc' would arrive as str"),
        (dumps, dict[Any, int], {1: 1, "1": 2}, ": two of its keys become the same key"),
        (dumps, Any, {"a": [0, object()]}, ".a[1]: an object of type object is not JSON serializable"),
        (dumps, Any, [float("nan")], "[0]: expected a finite number"),
        (dumps, Any, ["\udcff"], "[0]: expected a Unicode string"),
    ],
)
def test_an_error_names_the_path_of_the_bad_part(convert: Any, hint: Any, value: Any, message: str) -> None:
    with pytest.raises(InvalidValue) as raised:
        convert(value, hint, "input")
    assert str(raised.value).startswith(f"input{message}")


def test_a_value_that_contains_itself_is_refused() -> None:
    loop: list[Any] = []
    loop.append(loop)
    with pytest.raises(InvalidValue, match="contains itself"):
        dumps(loop)


def test_the_forms_of_other_languages_are_read() -> None:
    assert decode("2027-03-01T02:00:00.123456789Z", datetime) == datetime(2027, 3, 1, 2, 0, 0, 123456, timezone.utc)
    assert repr(decode([1.1, 2.0, 2], tuple[Decimal, int, float])) == "(Decimal('1.1'), 2, 2.0)"


def test_only_the_hints_of_the_input_and_the_result_must_exist_and_have_a_json_form() -> None:
    def good(trees: list[Tree], job: Any) -> None: ...

    def bad(trees: Any, job: Any) -> None: ...

    good.__annotations__["job"] = bad.__annotations__["trees"] = "Unknown"
    assert hints_of(good) == (list[Tree], type(None))
    assert schema(hints_of(lambda value, job: None).input) is None
    with pytest.raises(TypeError, match="bad: name 'Unknown' is not defined"):
        hints_of(bad)
    with pytest.raises(TypeError, match="Random'> has no JSON form"):
        schema(Box[random.Random])


def test_a_hint_without_quotes_can_name_a_later_class() -> None:
    if sys.version_info < (3, 14):
        leave_out("python3.14", "older versions read hints when a function is defined")
    source = "@worker.function\nasync def f(value: Later, job: Unknown) -> list[Later]: ...\nLater = int"
    names: dict[str, Any] = {"worker": Worker()}
    exec(compile(source, "lazy", "exec", dont_inherit=True), names)
    assert hints_of(names["f"]) == (int, list[int])


def test_a_step_records_plain_json_where_it_can_and_refuses_what_a_replay_could_not_read() -> None:
    @dataclass
    class Local:
        day: date

    def hinted() -> Local:
        return Local(DAY)

    def vague() -> dict[str, Any]:
        return {"day": DAY}

    assert record({"a": [1, None]}, lambda: None) == '{"a":[1,null]}'
    assert record(hinted(), hinted) == '{"day":"2027-03-01"}'
    assert recorded(record(hinted(), hinted), hinted) == hinted()
    assert recorded(record(vague(), vague), vague) == vague()
    with pytest.raises(InvalidValue, match=r"result\[0\]: a replay could not find"):
        record([hinted()], lambda: None)
    assert recorded(record([Files(SET)], lambda: None), lambda: None) == [Files(SET)]
    for name, why in (("datetime:gone", "no longer exists"), ("random:Random", "has no JSON form")):
        with pytest.raises(InvalidValue, match=why):
            recorded(json.dumps({"$python": name, "value": 1}), lambda: None)


def test_a_reference_can_be_copied_and_is_not_made_from_a_path() -> None:
    file = Files(SET) / "a"
    assert {copy.deepcopy(file), pickle.loads(pickle.dumps(file))} == {file}
    with pytest.raises(ValueError, match="put_file"):
        File("data.csv")
    with pytest.raises(ValueError, match="belongs to no client"):
        file.text()


@dataclass
class Export:
    user: int


class ExportModel(pydantic.BaseModel):
    user: int


@pytest.mark.parametrize(
    ("hint", "typed", "warns"),
    [
        ("Export", None, True),
        ("ExportModel", None, True),
        ("Export", True, False),
        ("Export", False, False),
        ("dict[str, int]", None, False),
        ("Undefined", None, False),
    ],
)
def test_a_plain_function_that_expects_a_class_gets_a_warning(
    hint: str, typed: bool | None, warns: bool, caplog: pytest.LogCaptureFixture
) -> None:
    def export(value: Any, job: Any) -> None:
        pass

    export.__annotations__["value"] = hint
    worker = Worker()
    worker.function(typed=typed)(export)
    worker.offers["export"].description()
    assert ("offer it with typed=True" in caplog.text) == warns
