"""Settings for all tests."""

import signal


def pytest_configure() -> None:
    """Restores two signals that tests send. `nohup` ignores SIGHUP, and a script's background jobs ignore SIGINT."""
    signal.signal(signal.SIGHUP, signal.SIG_DFL)
    signal.signal(signal.SIGINT, signal.default_int_handler)
