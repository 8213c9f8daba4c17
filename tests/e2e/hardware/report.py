"""The progress on the terminal, and the report in Markdown."""

import contextlib
import os
import time
from dataclasses import dataclass, field

from .kubectl import Output
from .watch import Change


def say(text: str) -> None:
    """Prints a line. A closed terminal or pipe must not keep the suite from restoring the NIC."""
    with contextlib.suppress(OSError):
        os.write(1, f"{text}\n".encode())


@dataclass
class Step:
    """The record of one step."""

    name: str
    # The value of `time.monotonic`.
    start: float = field(default_factory=time.monotonic)
    seconds: float = 0
    predicted: str = "-"
    observed: str = "-"
    problems: list[str] = field(default_factory=list)
    # Pairs of a title and a text.
    evidence: list[tuple[str, str]] = field(default_factory=list)

    def fail(self, problem: str) -> None:
        """Records a problem."""
        say(f"  FAILED: {problem}")
        self.problems.append(problem)

    def keep(self, output: Output) -> Output:
        """Records the output of a command."""
        self.evidence.append((f"`{output.command}` (exit code {output.code})", output.stdout + output.stderr))
        return output

    def finish(self, changes: list[Change]) -> None:
        """Records the duration and the timeline."""
        self.seconds = time.monotonic() - self.start
        if changes:
            lines = (f"{change.time - self.start:6.1f} s  {change.fact}: {change.after}" for change in changes)
            self.evidence.append(("Timeline", "\n".join(lines)))


@dataclass
class Report:
    """The record of a run."""

    # The hardware and the versions.
    environment: dict[str, str]
    steps: list[Step] = field(default_factory=list)

    @property
    def has_passed(self) -> bool:
        """Is true if no step has a problem."""
        return not any(step.problems for step in self.steps)

    def summary(self) -> str:
        """Returns a table of the steps, which is also readable on a terminal."""
        rows = [("Step", "Result", "Time", "Plan", "Effect")]
        rows += [
            (step.name, "FAILED" if step.problems else "passed", f"{step.seconds:.0f} s", step.predicted, step.observed)
            for step in self.steps
        ]
        widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
        lines = ["| " + " | ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)) + " |" for row in rows]
        lines.insert(1, "| " + " | ".join("-" * width for width in widths) + " |")
        return "\n".join(lines)

    def markdown(self) -> str:
        """Returns the whole report."""
        parts = [f"# Hardware test: {'passed' if self.has_passed else 'FAILED'}", self.summary()]
        parts.append("\n".join(f"- {name}: {value}" for name, value in self.environment.items()))
        for step in self.steps:
            parts.append(f"## {step.name}")
            parts += [f"**Failed:** {problem}" for problem in step.problems]
            parts += [f"{title}\n\n````text\n{text.rstrip()}\n````" for title, text in step.evidence]
        return "\n\n".join(parts) + "\n"
