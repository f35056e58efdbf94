"""Adds the program `quorla` to the wheel if QUORLA_PACKAGE_PROGRAM names it, so that `pip install` installs both.
QUORLA_PACKAGE_PLATFORM must then name the platform, and QUORLA_PACKAGE_LICENCES the output of scripts/licences.sh.

Without the program, as in an install from a git repository, the wheel has only the client, and fits every platform.
"""

from __future__ import annotations

import os
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class ProgramHook(BuildHookInterface[Any]):
    """The build step that adds the program to the wheel."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Called by hatchling before it builds a wheel."""
        program = os.environ.get("QUORLA_PACKAGE_PROGRAM")
        if program and version == "standard":
            build_data["shared_scripts"][program] = "quorla"
            build_data["extra_metadata"][os.environ["QUORLA_PACKAGE_LICENCES"]] = "THIRD-PARTY-LICENSES"
            build_data["tag"] = f"py3-none-{os.environ['QUORLA_PACKAGE_PLATFORM']}"
