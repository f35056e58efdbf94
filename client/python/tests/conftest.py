"""Settings for all tests."""

import signal


def pytest_configure() -> None:
    """Restores the default handlers of SIGHUP and SIGINT, because tests send these signals.

    `nohup` ignores SIGHUP, and a script's background jobs ignore SIGINT. After this, a hangup ends the tests even
    under `nohup`.
    """
    signal.signal(signal.SIGHUP, signal.SIG_DFL)
    signal.signal(signal.SIGINT, signal.default_int_handler)
