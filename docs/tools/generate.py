#!/usr/bin/env python3
"""Checks that the command reference and the table of error codes are up to date. With SKEIN_BLESS=1, writes them."""

import argparse
import difflib
import os
import re
import subprocess
import sys
import textwrap
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COMMANDS = ROOT / "docs/reference/commands.md"
ERRORS = ROOT / "docs/errors/README.md"

COMMANDS_INTRODUCTION = """\
# Commands

Skein has two programs. [`skein`](#skein) is the command line, and [`skein-node`](#skein-node-daemon) is the daemon that does the work.
This page shows the full list that `skein help` prints, and the `--help` of each command. The [glossary](../glossary.md) explains the terms.

The global options and the exit codes of `skein` apply to all of its commands, so they are listed only once, under [`skein`](#skein).
If you interrupt `skein copy` or `skein compare` with Ctrl-C, the exit code is 130.
`skein-node` exits with 0 on success, 1 on failure, and 64 if its arguments are wrong.

This page is generated from the programs. To update it, run `SKEIN_BLESS=1 tests/book`.
"""
ERRORS_HEADER = "| code | meaning |\n|---|---|\n"


def help_text(programs: Path, command: list[str]) -> str:
    # Help shows the values of environment variables, and fits itself to any terminal that it finds on a standard stream.
    result = subprocess.run(
        [programs / command[0], *command[1:], "help" if command == ["skein"] else "--help"],
        env={"COLUMNS": "100"}, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", check=True, timeout=60,
    )
    return "".join(line.rstrip() + "\n" for line in result.stdout.splitlines())


def section(text: str, title: str) -> str:
    """Returns a title of the help with the indented and empty lines below it, or an empty string."""
    match = re.search(rf"^{title}:\n(?:(?: .*)?\n)*", text, re.MULTILINE)
    return match[0] if match else ""


def describe(programs: Path, command: list[str]) -> Iterator[str]:
    """Yields the reference of a command, and then that of each of its subcommands."""
    text = help_text(programs, command)
    if len(command) > 1:
        text = text.replace(section(text, "Global options"), "")
    names = [name for name in re.findall(r"^  ([a-z][\w-]*)", section(text, "Commands"), re.MULTILINE) if name != "help"]
    # The plain name of the daemon would have the same anchor as the command `skein node`.
    title = "skein-node (daemon)" if command == ["skein-node"] else " ".join(command)
    yield f"{'#' * (len(command) + 1)} {title}\n\n```text\n{text.strip()}\n```\n"
    if names:
        links = [f"[{name}](#{'-'.join([*command, name])})" for name in names]
        yield textwrap.fill(f"Commands: {', '.join(links)}.", width=160, break_on_hyphens=False) + "\n"
    for name in names:
        yield from describe(programs, [*command, name])


def command_reference(programs: Path) -> str:
    return "\n".join([COMMANDS_INTRODUCTION, *describe(programs, ["skein"]), *describe(programs, ["skein-node"])])


def error_index() -> str:
    """Keeps the text above the table, and gives each code the first paragraph of its page, without links."""
    text = ERRORS.read_text(encoding="utf-8").partition("\n|")[0] + "\n" + ERRORS_HEADER
    for page in sorted(set(ERRORS.parent.glob("*.md")) - {ERRORS}):
        paragraph = " ".join(page.read_text(encoding="utf-8").split("\n\n")[1].split())
        meaning = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", paragraph).replace("|", r"\|")
        text += f"| [{page.stem}]({page.name}) | {meaning} |\n"
    return text


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="folder with skein and skein-node")
    programs = parser.parse_args().programs.absolute()
    for name in ("skein", "skein-node"):
        if not (programs / name).is_file():
            sys.exit(f"docs/tools/generate.py: {programs / name} does not exist; run `cargo build`")
    stale = []
    for page, generated in ((COMMANDS, command_reference(programs)), (ERRORS, error_index())):
        stored = page.read_text(encoding="utf-8") if page.exists() else ""
        if stored == generated:
            continue
        if "SKEIN_BLESS" in os.environ:
            page.write_text(generated, encoding="utf-8")
        else:
            name = str(page.relative_to(ROOT))
            sys.stderr.writelines(difflib.unified_diff(stored.splitlines(True), generated.splitlines(True), name, "generated", n=1))
            stale.append(f"{name} is out of date; run `SKEIN_BLESS=1 tests/book`")
    if stale:
        sys.exit("\n".join(stale))


if __name__ == "__main__":
    try:
        main()
    except (OSError, subprocess.SubprocessError) as error:
        sys.exit(f"docs/tools/generate.py: {error}")
