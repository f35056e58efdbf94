"""Settings for all tests."""

import signal

import pytest
from needs import require

collect_ignore = ["frameworks"]
"""test_frameworks.py runs these."""

SLOWEST_FILES = {"test_frameworks.py", "test_manual.py", "test_released.py"}


def pytest_configure() -> None:
    """Restores the default handlers of SIGHUP and SIGINT, because tests send these signals.

    `nohup` ignores SIGHUP, and a script's background jobs ignore SIGINT. After this, a hangup ends the tests even
    under `nohup`.
    """
    signal.signal(signal.SIGHUP, signal.SIG_DFL)
    signal.signal(signal.SIGINT, signal.default_int_handler)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Starts with the slowest files. One process runs a whole file, so at the end the other processes would be idle."""
    items.sort(key=lambda item: item.path.name not in SLOWEST_FILES)


def pytest_runtest_setup(item: pytest.Item) -> None:
    """Checks the marker `needs` before any fixture is created."""
    for marker in item.iter_markers("needs"):
        for need in marker.args:
            require(need, item.nodeid)
