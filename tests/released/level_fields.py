#!/usr/bin/python3
"""Checks that members of earlier builds can read what this build sends, logs and stores.

- Every new field or enum value that a log entry or a stored record can contain names its feature level.
- Released fields of proto/internal keep their number and type.
- storage/levels.def and proto/errors.def only grow at their end, because members send each other their numbers.
"""

import re
import sys

import messages
import programs
import recorded

# These files hold what members send each other outside the log. A member's Hello decides what it is sent.
PEER_FILES = {"proto/internal/member_set.proto", "proto/internal/peer.proto", "proto/internal/snapshot.proto"}
# These messages are neither logged nor stored. Every other message of proto/internal is assumed to be.
NOT_STORED = {
    "cairn.internal.ConfigResult",
    "cairn.internal.ConsulEntry",
    "cairn.internal.ConsulOpError",
    "cairn.internal.ConsulResult",
    "cairn.internal.EtcdLeaseRow",  # Only the files of etcd's snapshots hold these rows.
    "cairn.internal.EtcdRoleRow",
    "cairn.internal.EtcdUserRow",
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
# Published files cannot import the option `since`. The service that takes these fields refuses or drops them below
# the level: see common/names/first_release.cc and server/services/config/names.cc.
GATED_BY_A_SERVICE = {
    "cairn.v1.Check.address": 3,
    "cairn.v1.Check.tls_server_name": 3,
    "cairn.v1.Check.warning_after": 12,
    "cairn.v1.ConfigItem.ciphertext": 10,
    "cairn.v1.ConfigItem.literal_dots": 3,
    "cairn.v1.ConfigItem.secret": 10,
    "cairn.v1.ConfigItem.withheld": 10,
    "cairn.v1.HttpCheck.body": 3,
    "cairn.v1.HttpCheck.disable_redirects": 3,
    "cairn.v1.HttpCheck.headers": 3,
    "cairn.v1.HttpCheck.method": 3,
    "cairn.v1.HttpCheck.redacted": 3,
    "cairn.v1.RolloutGuard.max_lost": 12,
    "cairn.v1.RolloutGuard.max_lost_percent": 12,
    "cairn.v1.RolloutGuard.max_unhealthy": 12,
    "cairn.v1.RolloutGuard.max_unhealthy_percent": 12,
    "cairn.v1.RolloutGuard.service": 12,
    "cairn.v1.RolloutGuard.service_namespace": 12,
    "cairn.v1.RolloutGuard.lost_limit_is_implied": 13,
    "cairn.v1.RolloutGuard.unhealthy_limit_is_implied": 13,
    "cairn.v1.RolloutGuard.weighs_evidence": 13,
    "cairn.v1.RolloutGuard.metrics": 14,
    "cairn.v1.RolloutGuard.names_canaries": 14,
    "cairn.v1.RolloutPlan.bake_s": 12,
    "cairn.v1.RolloutPlan.deadline_s": 14,
    "cairn.v1.RolloutPlan.repair": 14,
    "cairn.v1.RolloutPlan.requires_restart": 14,
    "cairn.v1.RolloutWait.ROLLOUT_WAIT_EVIDENCE": 13,
    "cairn.v1.RolloutWait.ROLLOUT_WAIT_METRIC": 14,
    "cairn.v1.TcpCheck.tls": 3,
    "cairn.v1.TcpCheck.tls_skip_verify": 3,
}
# Only commands of the given level write these records.
WRITTEN_SINCE = {
    "cairn.internal.AuthStateRecord": 4,
    "cairn.internal.BackupRecords": 8,
    "cairn.internal.ConfigEmergencies": 14,
    "cairn.internal.RoleRecord": 4,
    "cairn.internal.TokenRecord": 4,
    "cairn.internal.UserRecord": 4,
    "cairn.internal.ZooKeeperChildren": 9,
    "cairn.internal.ZooKeeperMeta": 9,
    "cairn.internal.ZooKeeperNode": 9,
    "cairn.internal.ZooKeeperSession": 9,
}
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


def gate_problems(root=programs.ROOT, recorded_lines=recorded.released_lines):
    """Returns a sentence for each field or enum value that lacks a suitable feature level."""
    first = programs.HERE / programs.FIRST_RELEASE / "interface"
    released = _names(recorded.read(first, "messages") | recorded.read(first, "internal-messages"))
    known = _names(recorded_lines("messages") | recorded_lines("internal-messages"))
    recorded_levels = {int(line.split()[0]) for line in recorded_lines("levels")}
    numbers = [number for number, _, _ in levels(root)]

    found = set()
    if numbers != list(range(1, len(numbers) + 1)):
        found.add(f"storage/levels.def must number its lines 1, 2, 3 and so on, but has {numbers}.")
    files = messages.compile_protos(messages.PUBLIC + messages.INTERNAL, root)
    for name, element, gate in _reachable(files, released):
        own = _level_of(name, element)
        level = max(gate, own or 0)
        if name in released:
            if own is not None:
                found.add(f"{name} is a part of level 1, so it must not have the option `since`.")
        elif level == 0:
            found.add(
                f"{name} is new and can be in a log entry or a stored record, but has no option `since` (enum values:"
                " `value_since`). If its message is never logged or stored, add the message to NOT_STORED in"
                " tests/released/level_fields.py. A field of proto/cairn/v1 goes into GATED_BY_A_SERVICE there."
            )
        elif level not in numbers[1:]:
            found.add(f"{name} names level {level}, but needs a level above 1 that is in storage/levels.def.")
        elif name not in known and level in recorded_levels:
            found.add(
                f"{name} is new, but level {level} is already released, so builds of that level do not know it."
                " Use a newer level."
            )
    return sorted(found)


def main():
    problems = gate_problems() or [line for name, now in lists().items() for line in recorded.problems(name, now)]
    print(*problems, RECIPE if problems else "All fields, levels and error numbers are compatible.", sep="\n")
    return int(bool(problems))


if __name__ == "__main__":
    sys.exit(main())
