"""Boots one machine for each version of Debian, and installs the package in it. All tests share that boot."""

import json
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import image
import pytest
from machine import Machine


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--deb", type=Path, help="the package to test")
    parser.addoption("--remote", type=Path, help="the command line without the server")
    parser.addoption("--debian", default="13 12", help="versions of Debian, with spaces between them")
    parser.addoption("--built", type=Path, help="the messages of `cargo build --tests --message-format json`")


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    versions = [int(version) for version in metafunc.config.getoption("debian").split()]
    metafunc.parametrize("installed", versions, indirect=True, scope="session", ids="debian{}".format)


def version_of(item: pytest.Item) -> object:
    assert isinstance(item, pytest.Function)
    return item.callspec.params["installed"]


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    def exists(item: pytest.Item) -> bool:
        only = item.get_closest_marker("debian")
        return only is None or only.args[0] == version_of(item)

    config.hook.pytest_deselected(items=[item for item in items if not exists(item)])
    items[:] = filter(exists, items)


def copy_rust_tests(messages: Path, share: Path) -> None:
    """Copies the test binaries `all`, each under the name of its crate's directory, and `quorla-bench`."""
    for message in map(json.loads, messages.read_text().splitlines()):
        if message.get("executable") and message["target"]["name"] == "all":
            crate = Path(message["manifest_path"]).parent.name
            subprocess.run(["strip", "-o", share / crate, message["executable"]], check=True)
        if message.get("executable") and message["target"]["name"] == "quorla-bench" and not message["profile"]["test"]:
            subprocess.run(["strip", "-o", share / "quorla-bench", message["executable"]], check=True)
        # Only programs have a fixed place in the target directory.
        if message.get("executable") and message["target"]["name"] == "quorla" and not message["profile"]["test"]:
            (share / "CARGO_TARGET_TMPDIR").write_text(str(Path(message["executable"]).parents[1] / "tmp"))


@pytest.fixture(scope="session")
def installed(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machine]:
    def is_needed(marker: str) -> bool:
        return any(
            item.get_closest_marker(marker) and version_of(item) == request.param for item in request.session.items
        )

    directory = tmp_path_factory.mktemp("vm")
    machine = Machine(request.param, directory)
    share = directory / "share"
    share.mkdir()
    try:
        cache = Path(machine.vm("build"))
        shutil.copy(request.config.getoption("deb"), share / "quorla.deb")
        if is_needed("image"):
            image.build(share / "quorla.deb", cache, directory / "package", share / "image.tar")
        if remote := request.config.getoption("remote"):
            shutil.copy(remote, share / "quorla-remote")
        if is_needed("rust"):
            copy_rust_tests(request.config.getoption("built"), share)
        machine.vm("fresh", share)
        machine.vm("boot")
        machine.run("dpkg --install /srv/share/quorla.deb && sync")
        yield machine
    finally:
        machine.vm("cut")
        shutil.rmtree(directory)


@pytest.fixture
def watched(installed: Machine, request: pytest.FixtureRequest) -> Iterator[Machine]:
    """After a failure, shows the node's log, and makes sure that the machine still answers."""
    failures = request.session.testsfailed
    yield installed
    if request.session.testsfailed > failures:
        installed.has_plain_node = False
        try:
            installed.run("journalctl --unit quorla --lines 15 --output cat")
        except (AssertionError, subprocess.TimeoutExpired):
            installed.vm("cut")
            installed.vm("boot")


@pytest.fixture
def machine(watched: Machine) -> Machine:
    """The machine as it is after the installation. The test may change the node's configuration and unit."""
    watched.wipe()
    return watched


@pytest.fixture
def node(watched: Machine) -> Machine:
    """The machine with the packaged node running, and root logged in. The test must leave it like that."""
    if not watched.has_plain_node:
        watched.wipe()
        watched.create_node()
        watched.has_plain_node = True
    return watched
