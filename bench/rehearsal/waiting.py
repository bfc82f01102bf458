"""Progress messages, and waits that give up."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable

BEGAN = time.monotonic()


class Stuck(Exception):
    """A step failed or made no progress, so the rehearsal cannot go on."""


def say(text: str) -> None:
    print(f"{time.monotonic() - BEGAN:5.0f} s  {text}", file=sys.stderr, flush=True)


def until(what: str, holds: Callable[[], bool], seconds: float) -> None:
    deadline = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > deadline:
            raise Stuck(f"Waited {seconds:.0f} s in vain until {what}.")
        time.sleep(1)
