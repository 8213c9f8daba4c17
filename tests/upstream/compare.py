"""Lists everything that a checkout of the upstream operator has, and this project lacks.

    compare.py UPSTREAM

The exit code is 1 for a difference that explained.yaml lacks, and 2 for an unusable checkout.
"""

import re
import subprocess
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import yaml

HERE = Path(__file__).resolve().parent
UPSTREAM_CHART = "deployment/sriov-network-operator-chart"
DAEMON = "sriov-network-config-daemon"

# The facts of the upstream operator and of this project about one subject.
type Facts = tuple[set[str], set[str]]


def documents(path: Path) -> list[Any]:
    """Reads a YAML file. A template of Helm loses the lines that have an action."""
    lines = [line for line in path.read_text().splitlines() if "{{" not in line]
    return [document for document in yaml.safe_load_all("\n".join(lines)) if document]


def matches(pattern: str, paths: Iterable[Path]) -> set[str]:
    return {found for path in paths for found in re.findall(pattern, path.read_text(), re.MULTILINE)}


def schema_facts(path: str, schema: dict[str, Any]) -> Iterator[str]:
    yield f"{path} ({schema.get('type', 'any')})"
    yield from (f"{path} allows {value}" for value in schema.get("enum", []))
    if "default" in schema:
        yield f"{path} defaults to {schema['default']}"
    for name, field in schema.get("properties", {}).items():
        yield from schema_facts(f"{path}.{name}", field)
    for key in ("items", "additionalProperties"):
        if isinstance(schema.get(key), dict):
            yield from schema_facts(f"{path}[]", schema[key])


def fields(chart: Path) -> set[str]:
    crds = [crd["spec"] for path in chart.glob("crds/sriovnetwork.*.yaml") for crd in documents(path)]
    versions = [(f"{crd['names']['kind']} {version['name']} ", version) for crd in crds for version in crd["versions"]]
    return {
        fact
        for name, version in versions
        for part in ("spec", "status")
        for fact in schema_facts(name + part, version["schema"]["openAPIV3Schema"]["properties"].get(part, {}))
    }


def value_keys(values: dict[str, Any], known: set[str], prefix: str = "") -> Iterator[str]:
    """Yields the paths of the values. A known path is one value, even if it has a mapping."""
    for key, value in values.items():
        if isinstance(value, dict) and value and prefix + key not in known:
            yield from value_keys(value, known, f"{prefix}{key}.")
        else:
            yield prefix + key


def nics(path: Path) -> set[str]:
    return set(documents(path)[0]["data"].values())


def permissions(paths: Iterable[Path]) -> set[str]:
    objects = [document for path in paths for document in documents(path)]
    roles = [it for it in objects if it["kind"] in ("Role", "ClusterRole") and it["metadata"].get("name") == DAEMON]
    return {
        f"{verb} {resource}{'.' if group else ''}{group}"
        for role in roles
        for rule in role["rules"]
        for group in rule["apiGroups"]
        for resource in rule["resources"]
        for verb in rule["verbs"]
    }


def versions(chart: Path) -> set[str]:
    tags = {name: re.search(r":([^/:@]+)(@|$)", image) for name, image in documents(chart / "values.yaml")[0]["images"].items()}
    return {f"{name} {tag[1]}" for name, tag in tags.items() if tag}


def release(upstream: Path) -> set[str]:
    """Returns the version of the config daemon, which only the tag of the checkout has."""
    command = ["git", "--git-dir", str(upstream / ".git"), "describe", "--tags", "--abbrev=0"]
    tag = subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()
    if not tag:
        print("warning: the checkout has no tag, so the version of the config daemon is not compared", file=sys.stderr)
    return {f"sriovConfigDaemon {tag}"} if tag else set()


def read_facts(upstream: Path, project: Path) -> dict[str, Facts]:
    theirs, ours = upstream / UPSTREAM_CHART, project / "deploy/chart"
    sources = [upstream / "main.go", *upstream.glob("controllers/**/*.go"), *upstream.glob("pkg/**/*.go")]
    sources = [path for path in sources if not path.name.endswith("_test.go")]
    shared = set(documents(ours / "files/shared-values.yaml")[0]["shared"])
    return {
        "field": (fields(theirs), fields(ours)),
        "chart value": (
            set(value_keys(documents(theirs / "values.yaml")[0], shared)),
            shared | set(value_keys(documents(ours / "values.yaml")[0], shared)),
        ),
        "variable": (
            matches(r"name: ([A-Z][A-Z0-9_]+)$", [theirs / "templates/operator.yaml"]) | matches(r'(?:Getenv|LookupEnv)\("(\w+)"', sources),
            matches(r"<br>`([A-Z0-9_]+)`", [project / "docs/reference/settings.md"]),
        ),
        "feature gate": (
            matches(r'FeatureGate\s+= "(\w+)"', sources),
            matches(r'^    \w+: "(\w+)", (?:true|false);', [project / "src/api/features.rs"]),
        ),
        "NIC": (nics(theirs / "templates/configmap.yaml"), nics(ours / "templates/supported-nics.yaml")),
        "permission of the config daemon": (
            permissions(theirs.glob("templates/*role.yaml")),
            permissions([ours / "templates/config-daemon/rbac.yaml"]),
        ),
        "version": (versions(theirs) | release(upstream), versions(ours)),
    }


def outermost(facts: set[str]) -> list[str]:
    """Omits the facts about the content of a field that is missing itself."""
    inner = tuple(
        fact.partition(" (")[0] + separator for fact in facts if " (" in fact for separator in (".", "[]", " allows", " defaults")
    )
    return sorted(fact for fact in facts if not fact.startswith(inner))


def differences(facts: dict[str, Facts], explained: dict[str, dict[str, list[str]]]) -> Iterator[str]:
    for subject, (theirs, ours) in facts.items():
        # If upstream moves a file or a constant, an empty set must not count as agreement.
        if not theirs:
            yield f"{subject}: none found in the checkout, so adapt tests/upstream/compare.py"
        excused = {fact for group in explained.get(subject, {}).values() for fact in group}
        yield from (f"{subject}: {fact}" for fact in outermost(theirs - ours - excused))


def main(upstream: Path) -> int:
    try:
        facts = read_facts(upstream, HERE.parent.parent)
    except OSError as error:
        print(f"failed to read the checkout {upstream} of the upstream operator: {error}", file=sys.stderr)
        return 2
    found = list(differences(facts, documents(HERE / "explained.yaml")[0]))
    if not found:
        print(f"This project has or explains all {sum(len(theirs) for theirs, _ in facts.values())} facts of the upstream operator.")
        return 0
    print(*found, sep="\n")
    print(f"This project lacks these {len(found)} facts. Adopt each one, or give the reason in tests/upstream/explained.yaml.")
    return 1


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1])))
