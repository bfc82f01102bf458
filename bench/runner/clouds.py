"""Keeps the developer's cloud accounts away from the programs that a benchmark starts."""

import os
from pathlib import Path

RULES = Path(__file__).resolve().parents[2] / "tests/runner/no_clouds.txt"


def leave() -> None:
    """Applies the tests' rules to this process, and so to all that it starts."""
    lines = [line for line in RULES.read_text().splitlines() if line and not line.startswith("#")]
    prefixes = tuple(line for line in lines if "=" not in line)
    for name in [name for name in os.environ if name.startswith(prefixes)]:
        del os.environ[name]
    for line in lines:
        name, is_setting, value = line.partition("=")
        if is_setting:
            os.environ[name] = value
