#!/usr/bin/python3
"""Checks that members of the newest release can read what this build sends, logs and stores.

- Every new field or enum value that a log entry or a stored record can contain names a newer feature level.
- Released fields of proto/internal keep their number and type.
- storage/levels.def and proto/errors.def only grow at their end, because members send each other their numbers.
"""

import re
import sys

import messages
import programs
import recorded

# These files hold what members send each other outside the log. A member's Hello decides what it is sent.
PEER_FILES = {f"proto/internal/{name}.proto" for name in ("journal", "member_set", "peer", "snapshot")}
# Members of the release ask each other for these. This build neither asks nor answers, and no log or record has them.
RETIRED = ("cairn.internal.HistoryPart", "cairn.internal.HistoryPlace", "cairn.internal.HistorySpan")
# These messages are neither logged nor stored. Every other message of proto/internal is assumed to be.
NOT_STORED = {
    "cairn.internal.ConfigResult",
    "cairn.internal.ConsulEntry",
    "cairn.internal.ConsulOpError",
    "cairn.internal.ConsulResult",
    "cairn.internal.EtcdLeaseRow",  # Only the files of etcd's snapshots hold these rows.
    "cairn.internal.EtcdRoleRow",
    "cairn.internal.EtcdUserRow",
    "cairn.internal.HostAdvice",  # Only agents store their lists.
    "cairn.internal.HostChange",
    "cairn.internal.HostCheck",
    "cairn.internal.HostDefinition",
    "cairn.internal.HostList",
    "cairn.internal.HostRemoval",
    "cairn.internal.HostService",
    "cairn.internal.LogSegment",  # Members never read the files of a backup folder.
    "cairn.internal.LogSegment.Entry",
    "cairn.internal.LogSegment.IncarnationsEntry",
    "cairn.internal.LogSegment.Moment",
    "cairn.internal.RegistryResult",
    "cairn.internal.V2Node",
    "cairn.internal.V2Result",
    "cairn.internal.ZooKeeperResult",
}
STORED_PUBLIC_MESSAGES = {"mvccpb.Event"}
# These fields of type `bytes` hold a serialized message.
CARRIED_AS_BYTES = {
    "cairn.internal.ConfigPublication.plan": "cairn.v1.RolloutPlan",
    "cairn.internal.ConfigRolloutRecord.plan": "cairn.v1.RolloutPlan",
    "cairn.internal.InstanceEdit.spec": "cairn.v1.Instance",
    "cairn.internal.InstanceRecord.spec": "cairn.v1.Instance",
    "cairn.internal.InstanceRegistration.spec": "cairn.v1.Instance",
}
# Published files cannot import the option `since`. A service refuses or drops each of these fields below its level.
GATED_BY_A_SERVICE: dict[str, int] = {
    "cairn.v1.ConfigEdit.guard": 15,
    "cairn.v1.Instance.decisions": 15,
    "cairn.v1.RolloutGuard.finds_services": 15,
}
# Only commands of the given level write these new records.
WRITTEN_SINCE: dict[str, int] = {}
RECIPE = 'See docs/internals/hacking.md, "Changing what a log command does".'
STRINGS = r'((?:"(?:[^"\\]|\\.)*"\s*)+)'


def _joined(strings):
    return "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', strings))


def _definitions(path, macro, arguments):
    text = path.read_text() if path.exists() else ""
    found = re.findall(rf"^{macro}\(\s*{arguments}", text, flags=re.M)
    if len(found) != len(re.findall(rf"^\s*{macro}\(", text, flags=re.M)):
        sys.exit(f"{path} has a line with {macro} that this test cannot read.")
    return found


def levels(root):
    """Returns (number, name, sentence) for each line of storage/levels.def."""
    found = _definitions(root / "storage/levels.def", "CAIRN_LEVEL", rf"(\d+),\s*(\w+),\s*{STRINGS}")
    return [(int(number), name, _joined(sentence)) for number, name, sentence in found]


def errors(root):
    """Returns (name, gRPC code, text, retry rule) for each line of proto/errors.def."""
    found = _definitions(root / "proto/errors.def", "CAIRN_ERROR", rf"(\w+),\s*(\w+),\s*{STRINGS},\s*(\w+)")
    return [(name, code, _joined(text), retry) for name, code, text, retry in found]


def lists(root=programs.ROOT):
    """Returns the lists that members of different builds must agree on, by name."""
    return {
        "internal-messages": messages.describe(messages.compile_protos(messages.INTERNAL, root)),
        "error-numbers": {f"{i:03} {name} {text}".strip() for i, (name, _, text, _) in enumerate(errors(root))},
        "levels": {f"{number:03} {name} {sentence}" for number, name, sentence in levels(root)},
    }


def _names(lines):
    return {line.split()[1] for line in lines if line.startswith(("message ", "field ", "value "))}


def _level_of(name, element):
    return GATED_BY_A_SERVICE.get(name) or messages.since(element)


def _reachable(files, released):
    """Returns (name, descriptor, gate) for each field and enum value in log entries and stored records.

    `gate` is the highest `since` of the fields that lead to it, or 0. An element appears once for each gate.
    """
    by_name = {name: (kind, descriptor) for file in files.file for kind, name, descriptor in messages.types(file)}
    stored = {
        name
        for file in files.file
        if file.package == "cairn.internal" and file.name not in PEER_FILES
        for kind, name, _ in messages.types(file)
        if kind == "message" and name not in NOT_STORED
    }

    def type_of(name, field):
        return CARRIED_AS_BYTES.get(f"{name}.{field.name}") or messages.type_name(field).removeprefix(".")

    # A new message is a record of its own only if no field contains it.
    contained = {type_of(name, field) for name in stored for field in by_name[name][1].field} - released
    pending = [(name, WRITTEN_SINCE.get(name, 0)) for name in (stored - contained) | STORED_PUBLIC_MESSAGES]
    seen, found = set(), []
    while pending:
        name, gate = pending.pop()
        if (name, gate) in seen or name not in by_name:
            continue
        seen.add((name, gate))
        kind, descriptor = by_name[name]
        for element in descriptor.field if kind == "message" else descriptor.value:
            found.append((f"{name}.{element.name}", element, gate))
            if kind == "message":
                own = _level_of(f"{name}.{element.name}", element)
                pending.append((type_of(name, element), max(gate, own or 0)))
    return found


def gate_problems(root, released):
    """Returns a sentence for each new field or enum value that lacks a new level. `released` has the recorded lists."""
    known = _names(released["messages"] | released["internal-messages"])
    numbers = [number for number, _, _ in levels(root)]
    unreleased = numbers[len(released["levels"]) :]

    found = set()
    if numbers != list(range(1, len(numbers) + 1)):
        found.add(f"storage/levels.def must number its lines 1, 2, 3 and so on, but has {numbers}.")
    files = messages.compile_protos(messages.PUBLIC + messages.INTERNAL, root)
    for name, element, gate in _reachable(files, known):
        own = _level_of(name, element) or 0
        if name in known:
            if own > len(released["levels"]):
                found.add(f"{name} is released, so it must not need the newer level {own}.")
        elif own == 0 and gate not in unreleased:
            found.add(
                f"{name} is new and can be in a log entry or a stored record, but has no option `since` (enum values:"
                " `value_since`). If its message is never logged or stored, add the message to NOT_STORED in"
                " tests/released/level_fields.py. A field of proto/cairn/v1 goes into GATED_BY_A_SERVICE there."
            )
        elif max(gate, own) not in unreleased:
            found.add(f"{name} names level {own}, but needs a level of storage/levels.def that no release has.")
    return sorted(found)


def main():
    released = recorded.read(recorded.INTERFACE) | recorded.read(recorded.INTERNAL)
    released["internal-messages"] = {
        line for line in released["internal-messages"] if not line.split()[1].startswith(RETIRED)
    }
    problems = gate_problems(programs.ROOT, released)
    problems += [line for kind, now in lists().items() for line in recorded.breaks(kind, released[kind], now)]
    print(*problems, RECIPE if problems else "All fields, levels and error numbers are compatible.", sep="\n")
    return int(bool(problems))


if __name__ == "__main__":
    sys.exit(main())
