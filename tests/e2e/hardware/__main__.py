"""Reads the settings, asks the user, runs the steps, and always restores the NIC and writes the report."""

import os
import signal
import sys
import traceback
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from types import FrameType

from .kubectl import SuiteError, field, get, kubectl, run, sriov
from .preflight import announcement, inspect, removal_commands
from .report import Report, Step, say
from .suite import Suite
from .target import Settings, Target
from .watch import Observer

SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
FAILED = 1
NOT_STARTED = 2


def read_number(name: str, default: int) -> int:
    """Returns a positive number from the environment."""
    text = os.environ.get(name) or str(default)
    if not text.isdecimal() or int(text) == 0:
        raise SuiteError(f"{name} is {text!r}, but must be a positive number")
    return int(text)


def read_settings() -> Settings:
    """Returns the settings from the environment, where make puts its variables."""
    node, nic = os.environ.get("NODE"), os.environ.get("NIC")
    if not node or not nic:
        raise SuiteError("set both NODE and NIC, such as: make e2e NODE=worker-0 NIC=ens1f0")
    image = os.environ.get("POD_IMAGE") or "docker.io/library/busybox:1.37"
    return Settings(node, nic, image, read_number("REFUSED_MTU", 16000), read_number("STEP_TIMEOUT", 1200))


def open_report() -> Path:
    """Returns the path of the report. Fails now if the report cannot be written at the end."""
    path = Path(os.environ.get("REPORT") or "target/e2e-hardware.md").resolve()
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.open("a").close()
    except OSError as error:
        raise SuiteError(f"failed to write REPORT: {error}") from error
    return path


def confirm(target: Target) -> None:
    """Fails unless the user agrees to the changes."""
    say(announcement(target))
    if os.environ.get("CONFIRM") == "yes":
        return
    say("Type yes to go on:")
    if sys.stdin.readline().strip() != "yes":
        raise SuiteError("the answer is not yes, so nothing was changed. To run without the question, set CONFIRM=yes")


def describe_environment(target: Target) -> dict[str, str]:
    """Returns the hardware and the versions."""
    nic = target.nic
    system = get("node", target.settings.node)["status"]["nodeInfo"]
    workloads = get("deployments,daemonsets", "--namespace", target.namespace)["items"]
    pods = [workload["spec"]["template"]["spec"] for workload in workloads]
    images = {container["image"] for pod in pods for container in pod["containers"] + pod.get("initContainers", [])}
    config = get("sriovoperatorconfig", "default", "--namespace", target.namespace)
    return {
        "Date": datetime.now(UTC).strftime("%Y-%m-%d %H:%M UTC"),
        "NIC": f"{nic['name']}, PCI ID {nic.get('vendor')}:{nic.get('deviceID')}, driver {nic.get('driver')}, up to {nic['totalvfs']} VFs",
        "Node": ", ".join(
            system[name] for name in ("osImage", "kernelVersion", "architecture", "containerRuntimeVersion", "kubeletVersion")
        ),
        "Kubernetes": kubectl("get", "--raw", "/version").json()["gitVersion"],
        "Command line": sriov("--version").checked().stdout.strip(),
        "Commit of the suite": run(["git", "rev-parse", "--short", "HEAD"]).stdout.strip() or "unknown",
        "Configuration mode": field(config, "spec", "configurationMode") or "daemon",
        "Images": ", ".join(f"`{image}`" for image in sorted(images)),
    }


def ignore_signals() -> None:
    """Keeps signals from ending the suite, and the commands that it starts from now on."""
    for number in SIGNALS:
        signal.signal(number, signal.SIG_IGN)


def interrupt(_number: int, _frame: FrameType | None) -> None:
    """Ends the current step. A second signal must not end the restoration."""
    ignore_signals()
    raise KeyboardInterrupt


def run_step(report: Report, observer: Observer, name: str, action: Callable[[Step], None]) -> bool:
    """Runs a step, and returns if the next one can follow."""
    step = Step(name)
    report.steps.append(step)
    say(f"\n{name}")
    try:
        action(step)
    except SuiteError as error:
        step.fail(str(error))
        return False
    except Exception:  # noqa: BLE001 - A bug of the suite belongs into the report, too.
        step.fail(f"the suite has a bug:\n\n```text\n{traceback.format_exc()}```")
        return False
    finally:
        step.finish(observer.since(step.start))
    return True


def run_suite(target: Target, report: Report, observer: Observer) -> None:
    """Runs the steps until one cannot go on, and restores the NIC."""
    suite = Suite(target, observer)
    try:
        for number in SIGNALS:
            signal.signal(number, interrupt)
        if not all(run_step(report, observer, name, action) for name, action in suite.steps()):
            suite.diagnose(report.steps[-1])
        ignore_signals()
    except KeyboardInterrupt:
        if report.steps:
            report.steps[-1].fail("the run was interrupted. The suite now restores the NIC, and ignores Ctrl-C")
    finally:
        ignore_signals()
        if not run_step(report, observer, "restore the NIC", suite.restore):
            nic = target.nic
            say(f"\nThe NIC may not be restored. Run these commands, and then `kubectl sriov explain node/{target.settings.node}`:")
            say(removal_commands(target))
            say(f"Before the run, {nic['name']} had no VFs and the MTU {nic['mtu']}, and its link was {nic.get('linkAdminState', 'up')}.")


def main() -> int:
    """Returns the exit code."""
    try:
        settings = read_settings()
        confirm(inspect(settings))
        path = open_report()
        # The question can stay open for a long time.
        target = inspect(settings)
        report = Report(describe_environment(target))
        observer = Observer(target)
    except SuiteError as error:
        sys.stderr.write(f"error: {error}\n")
        return NOT_STARTED
    except KeyboardInterrupt:
        return NOT_STARTED
    try:
        run_suite(target, report, observer)
    finally:
        observer.stop()
        path.write_text(report.markdown(), encoding="utf-8")
    say(f"\n{report.summary()}\n\nThe suite has {'passed' if report.has_passed else 'FAILED'}. The report is {path}")
    return 0 if report.has_passed else FAILED


sys.exit(main())
