#!/usr/bin/env python3
"""Rules of the source tree that matter: what raft/ may use, no sleeping in tests, no machine paths,
no wall clock in the server, no class defined twice.

usage: check_tree.py RULE ROOT     (exit code 1 and a line for each offence)
"""

import pathlib
import re
import subprocess
import sys

# The Raft core is a pure state machine: plain values of the standard library and abseil, nothing that waits, tells the time
# by itself, or draws from an unseeded source.
RAFT_STD = set(
    "algorithm array bit cassert compare concepts cstddef cstdint cstdlib cstring deque functional initializer_list "
    "iostream iterator limits map memory numeric optional ostream queue random ranges set span sstream string string_view "
    "tuple type_traits utility variant vector".split()
)
RAFT_COMMON = ("common/check.h", "common/check.cc", "common/strong_int.h")
INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]')
SLEEP = re.compile(r"\b(sleep_for|sleep_until|SleepFor|usleep|nanosleep)\s*\(|\bsleep\s*\(\s*\d|time\.sleep\(")
# Clocks on the wall jump, so nothing is decided by them: delays are counted by the monotonic clock, order by revisions.
WALL_CLOCK = re.compile(
    r"\babsl::Now\(|\bGetCurrentTimeNanos\(|\bsystem_clock\b|\bCLOCK_REALTIME\b|\bgettimeofday\(|\btime\((nullptr|NULL|0)\)"
)
# Where the time is only shown, or compared with the dates of a certificate or a token.
MAY_READ_WALL_CLOCK = {
    "server/api/admin/admin_service.cc",
    "server/api/admin/overview_service.cc",
    "server/api/admin/protocol.cc",  # The date of the last backup decides only a warning.
    "server/api/etcd/protocol.cc",  # The same.
    "server/api/admin/sample_history.cc",
    "server/frontend.cc",
    "server/core/guard/integrity_scan.cc",
    "server/telemetry/log.cc",
    "server/wire/http/http_core.cc",
    "server/api/metrics/process_stats.cc",
    "server/api/v2keys/v2_answer.cc",
    "server/api/xds/xds_requests.cc",
    "server/api/zookeeper/protocol.cc",
    "server/api/access/caller_lists.cc",
    "server/access_control.cc",
    "server/services/access/accounts.cc",
    "server/services/access/issuer_keys.cc",  # The time of the last fetch is only shown.
    "server/services/access/jwt_logins.cc",  # A token's end is a date.
    "server/joining/age_recorder.cc",  # An observer's age must outlast a restart.
    "server/services/access/gatekeeper.cc",
    "server/services/access/token_ends.cc",
    "server/services/audit/audit_log.cc",
    "server/server.cc",  # A command carries the date of its events.
    "server/services/webhook/poster.cc",  # A signature has a date.
    "common/crypto/certificate_authority.cc",
    "server/wire/socket/tls_context.cc",
    "server/wire/socket/tls_endpoint.cc",
}
# The floor, the old rules of apply, the readers and writers of formats, and their tests.
MAY_NAME_OLD_LEVELS = (
    "storage/ports/level.h",
    "storage/ports/old_rules.h",
    "storage/ports/snapshot",
    "storage/disk/",
    "storage/recovery/",
    "storage/mvcc/cluster_meta.h",
    "storage/mvcc/state_rewrite.h",
    "storage/tables/shared/command_level.cc",
    "tests/unit/storage/",
)
NAMESPACE_OPENS = re.compile(r"namespace(?: ([\w:]+))? ?\{")
NAMESPACE_CLOSES = re.compile(r"\}  // namespace")
DEFINITION = re.compile(r"(?:class|struct|enum class|enum) (\w+)(?: final)?(?: : [^;]*)?\s*\{")
OPENS_A_PORT = re.compile(r"TcpListener|::acceptor|(?<!std::)\b(bind|[Ll]isten|SetGate)\(")
MACHINE_PATH = re.compile(r"(?<![\w.])/(home|root|work|Users)/\w")


def tracked(root, *patterns):
    out = subprocess.run(
        ["git", "-C", str(root), "ls-files", "--", *patterns], check=True, capture_output=True, text=True
    ).stdout
    return [root / line for line in out.splitlines() if (root / line).is_file() and not (root / line).is_symlink()]


def includes(path):
    for number, line in enumerate(path.read_text(errors="replace").splitlines(), 1):
        match = INCLUDE.match(line)
        if match:
            yield number, match.group(1), match.group(2)


def raft_is_pure(root):
    for path in tracked(root, "raft/*.h", "raft/*.cc", *RAFT_COMMON):
        for number, quote, target in includes(path):
            if quote == '"' and (target.startswith(("raft/", "absl/")) or target in RAFT_COMMON):
                if target.startswith(("absl/synchronization", "absl/time/clock")):
                    yield f"{path.relative_to(root)}:{number}: {target} is not for the Raft core"
            elif quote == "<" and target in RAFT_STD:
                continue
            elif target == "cstdio" and path.name == "check.cc":
                continue  # the last words of a process that ends
            else:
                yield f"{path.relative_to(root)}:{number}: {target} is not for the Raft core"


def no_sleeps_in_tests(root):
    for path in tracked(root, "tests/*.cc", "tests/*.h", "tests/*.py"):
        if path.name == "check_tree.py":
            continue
        for number, line in enumerate(path.read_text(errors="replace").splitlines(), 1):
            if SLEEP.search(line) and "allowed-sleep:" not in line:
                yield f"{path.relative_to(root)}:{number}: a sleep (wait for the event; or end the line with 'allowed-sleep: why')"


def no_wall_clock(root):
    for path in tracked(root, *(f"{folder}/*.{kind}" for folder in ("common", "raft", "storage", "server") for kind in ("h", "cc"))):
        if str(path.relative_to(root)) in MAY_READ_WALL_CLOCK:
            continue
        for number, line in enumerate(path.read_text(errors="replace").splitlines(), 1):
            if WALL_CLOCK.search(line):
                yield f"{path.relative_to(root)}:{number}: the wall clock jumps (use the loop's; or add the file where it is only shown)"


def one_definition(root):
    """Two classes of one name in one program: the linker takes functions of either for both, and says nothing."""
    found = {}
    for path in tracked(root, *(f"{folder}/*.{kind}" for folder in ("common", "raft", "storage", "server", "client") for kind in ("h", "cc"))):
        scopes = []
        for number, line in enumerate(path.read_text().splitlines(), 1):
            if opens := NAMESPACE_OPENS.match(line):
                scopes.append(opens[1])
            elif NAMESPACE_CLOSES.match(line):
                scopes.pop()
            elif None not in scopes and (definition := DEFINITION.match(line)):
                name = "::".join([*scopes, definition[1]])
                here = f"{path.relative_to(root)}:{number}"
                if found.setdefault(name, here) != here:
                    yield f"{here}: {name} is defined in {found[name]}, too"


def no_machine_paths(root):
    for path in tracked(root):
        if path.suffix in {".png", ".svg"} or path.name == "check_tree.py":
            continue
        try:
            text = path.read_text()
        except UnicodeDecodeError:
            continue
        for number, line in enumerate(text.splitlines(), 1):
            if MACHINE_PATH.search(line):
                yield f"{path.relative_to(root)}:{number}: a path of one machine: {line.strip()[:80]}"


def apis_open_no_ports(root):
    for path in tracked(root, "server/api/*.cc", "server/api/*.h"):
        if path.stem == "listeners":
            continue
        for number, line in enumerate(path.read_text().splitlines(), 1):
            if OPENS_A_PORT.search(line):
                yield f"{path.relative_to(root)}:{number}: ask Listeners for the port, so that it gets TLS and the gate"


def no_old_levels(root):
    """Code that asks for a level up to the floor serves only old programs, unless it reads what they have stored."""
    names = re.findall(r"^CAIRN_LEVEL\(\d+, (\w+),", (root / "storage/levels.def").read_text(), re.M)
    floor = re.search(r"kFloorLevel = Level::(\w+)", (root / "storage/ports/level.h").read_text())[1]
    by_name = re.compile(rf"\bLevel::({'|'.join(names[: names.index(floor) + 1])})\b|using enum (storage::)?Level\b")
    by_number = re.compile(r"\bLevel[{(]\d|level\(\)\)? [<>]=? [1-9]")
    for path in tracked(root, "*.h", "*.cc"):
        name = str(path.relative_to(root))
        if name.startswith(MAY_NAME_OLD_LEVELS):
            continue
        for number, line in enumerate(path.read_text().splitlines(), 1):
            if by_name.search(line) or (by_number.search(line) and not name.startswith("tests/")):
                yield f"{name}:{number}: a level up to the floor (delete the gate; a rule of apply goes into storage/ports/old_rules.h)"


def formatted(root):
    paths = [str(path) for path in tracked(root, "*.h", "*.cc")]
    result = subprocess.run(
        ["clang-format-19", "--dry-run", *paths], cwd=root, capture_output=True, text=True, check=False
    )
    seen = set()
    for line in result.stderr.splitlines():
        if "warning:" in line:
            name = line.split(":")[0]
            if name not in seen:
                seen.add(name)
                yield f"{name}: not formatted (clang-format-19 -i)"


RULES = {
    "raft-is-pure": raft_is_pure,
    "no-sleeps-in-tests": no_sleeps_in_tests,
    "no-machine-paths": no_machine_paths,
    "no-wall-clock": no_wall_clock,
    "one-definition": one_definition,
    "apis-open-no-ports": apis_open_no_ports,
    "no-old-levels": no_old_levels,
    "formatted": formatted,
}


def main():
    if len(sys.argv) != 3 or sys.argv[1] not in RULES:
        print(__doc__ + "\nrules: " + " ".join(RULES), file=sys.stderr)
        return 2
    offences = list(RULES[sys.argv[1]](pathlib.Path(sys.argv[2]).resolve()))
    for offence in offences:
        print(offence)
    return 1 if offences else 0


if __name__ == "__main__":
    sys.exit(main())
