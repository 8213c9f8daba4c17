"""Runs kubectl and the command line of the operator."""

import json
import shutil
import subprocess
from dataclasses import dataclass
from typing import Any

Json = dict[str, Any]

# The time limit of one command, in seconds.
COMMAND_TIMEOUT = 120


class SuiteError(Exception):
    """The suite cannot go on. The message is for the user."""


@dataclass(frozen=True)
class Output:
    """The result of a command."""

    command: str
    code: int
    stdout: str
    stderr: str

    def checked(self) -> Output:
        """Returns the output if the command has succeeded."""
        if self.code != 0:
            raise SuiteError(f"failed to run `{self.command}`: {(self.stderr or self.stdout).strip()}")
        return self

    def json(self) -> Json:
        """Returns the object that a successful command has printed."""
        try:
            value: Json = json.loads(self.checked().stdout)
        except ValueError as error:
            raise SuiteError(f"failed to parse the output of `{self.command}`: {error}") from error
        return value


def run(command: list[str], manifest: Json | None = None) -> Output:
    """Runs a command with the manifest as its standard input."""
    line = " ".join(command)
    text = json.dumps(manifest) if manifest else ""
    try:
        done = subprocess.run(command, input=text, capture_output=True, text=True, errors="replace", timeout=COMMAND_TIMEOUT, check=False)
    except (OSError, subprocess.TimeoutExpired) as error:
        return Output(line, 1, "", str(error))
    return Output(line, done.returncode, done.stdout, done.stderr)


def kubectl(*arguments: str, manifest: Json | None = None) -> Output:
    """Runs kubectl."""
    return run(["kubectl", *arguments], manifest)


def get(*arguments: str) -> Json:
    """Returns an object or a list."""
    return kubectl("get", *arguments, "--output=json").json()


def exists(*arguments: str) -> bool:
    """Returns if an object exists."""
    return bool(kubectl("get", *arguments, "--ignore-not-found", "--output=name").checked().stdout.strip())


def sriov(*arguments: str, manifest: Json | None = None) -> Output:
    """Runs `kubectl sriov`, which is the same program as `sriov-operator`."""
    if not shutil.which("sriov-operator"):
        raise SuiteError("failed to find sriov-operator in PATH. Run `make install`")
    return run(["sriov-operator", *arguments], manifest)


def field(value: Any, *path: str) -> Any:
    """Returns a nested field, or None if a part of the path is missing."""
    for name in path:
        value = (value or {}).get(name)
    return value
