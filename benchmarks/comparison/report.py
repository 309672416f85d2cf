"""The table: what was measured on both sides, and the ratio."""

import statistics

NOTE = (
    "etcd {version} is slow in reads that follow writes and in transactions, for their read transactions wait for the "
    "write buffer; this was mended in etcd 3.5. The ratios of those rows say less than the others."
)


class Row:
    """One figure of a workload."""

    def __init__(self, title, measure, value, unit):
        self.title, self.measure, self.value, self.unit = title, measure, value, unit


def _cpu(title, measure):
    return Row(title, measure, "server_cpu_us", "µs CPU")


ROWS = [
    _cpu("put 256 B, a steady 1,500 a second", "steady"),
    Row("  time", "steady", "p50_us", "µs p50"),
    Row("  time", "steady", "p99_us", "µs p99"),
    Row("  time to a watcher on a follower", "steady", "watch_p50_us", "µs p50"),
    Row("  memory of all three members afterwards", "steady", "resident_mib", "MiB"),
    _cpu("put 256 B, 64 outstanding on 8 connections", "put-64"),
    _cpu("put 256 B, 1,000 outstanding on 100 connections", "put-1000"),
    _cpu("put, one at a time", "put-1"),
    Row("put, one at a time: time", "put-1", "p50_us", "µs p50"),
    _cpu("get, serializable, 64 outstanding", "get-serializable"),
    _cpu("get, linearizable, 64 outstanding", "get-linearizable"),
    _cpu("compare-and-put transaction, 64 outstanding", "txn"),
    _cpu("lease grant, 64 outstanding", "lease-grant"),
    _cpu("lease keep-alive, one a message, 64 outstanding", "keep-alive"),
    _cpu("event to 1,000 watchers on 10 streams, 100 puts/s", "watch-10-streams"),
    _cpu("event to 1,000 watchers on 1,000 connections, 100 puts/s", "watch-1000-connections"),
    _cpu("event to 1,000 watchers on 10 streams, full speed", "watch-full-speed"),
    Row("memory of an idle watch, a stream each, shared connection", "idle-watches", "kib_per_watch", "KiB"),
    Row("many keys of 64 B + 256 B: memory a member", "many-keys", "resident_mib", "MiB"),
    Row("many keys: loading them in transactions of 64", "many-keys", "load_cpu_s", "s CPU"),
    Row("many keys: kill -9, restart, first linearizable get", "many-keys", "restart_s", "s"),
    Row("many keys: count of all", "many-keys", "count_ms", "ms"),
    Row("many keys: first 500 and count of all", "many-keys", "page_ms", "ms"),
    Row("many keys: a range of 500 values", "many-keys", "range_ms", "ms"),
    Row("kill -9 of the leader to the next acknowledged put", "failover", "median_ms", "ms median"),
    Row("  the same if the leader's machine is lost", "lost-machine", "median_ms", "ms median"),
    *(Row(f"  kill -9 with syncs of {ms} ms", "slow-failover", f"at_{ms}_ms", "ms median") for ms in (1, 100, 400, 900)),
    Row("longest write gap, leader killed with -9: median", "gaps", "kill_gap_median_ms", "ms"),
    Row("longest write gap, leader killed with -9: worst", "gaps", "kill_gap_worst_ms", "ms"),
    Row("longest write gap, leader stopped with SIGTERM: worst", "gaps", "term_gap_worst_ms", "ms"),
    Row("a fourth, empty member has many keys", "join", "join_s", "s"),
    Row("  p99 of 500 puts/s meanwhile, against quiet", "join", "p99_ratio", "x"),
    Row("snapshot save of many keys", "snapshot", "snapshot_s", "s"),
    Row("  p99 of 500 puts/s meanwhile, against quiet", "snapshot", "p99_ratio", "x"),
    Row("compaction of superseded values", "compaction", "compaction_s", "s"),
    Row("  p99 of 500 puts/s meanwhile", "compaction", "p99_ms", "ms"),
    Row("  the same against quiet", "compaction", "p99_ratio", "x"),
    Row("  longest time without an acknowledgement", "compaction", "longest_gap_ms", "ms"),
    Row("defragment: longest time without an acknowledgement", "compaction", "defragment_longest_gap_ms", "ms"),
    Row("disk of a member with many keys", "disk", "before_mib", "MiB"),
    Row("  after a join, new values for a fifth, and a compaction", "disk", "after_mib", "MiB"),
    Row("  a minute later", "disk", "later_mib", "MiB"),
    Row("  p99 of 500 puts/s meanwhile", "disk", "p99_ms", "ms"),
    Row("  the same against quiet", "disk", "p99_ratio", "x"),
    Row("  the slowest put", "disk", "worst_ms", "ms"),
    _cpu("login with a known password, 16 outstanding", "login"),
    Row("  logins a second", "login", "per_second", "/s"),
    Row("  p99 of 500 puts/s beside 1,000 logins/s, against quiet", "login", "p99_ratio", "x"),
    Row("login that needs a hash", "login", "hash_cpu_ms", "ms CPU"),
    _cpu("connect, get and close, 64 outstanding", "connect"),
    Row("  connections a second and core", "connect", "per_core_second", "/s"),
    Row("memory of an idle connection", "idle-connections", "kib_per_connection", "KiB"),
    Row("10,000 clients lose their member: all served again", "reconnect", "seconds", "s"),
    Row("  repeated attempts", "reconnect", "retries", ""),
    Row("  elections meanwhile", "reconnect", "elections", ""),
    Row("at rest, all three members: CPU", "rest", "cpu_percent", "% of a core"),
    Row("at rest, all three members: memory", "rest", "resident_mib", "MiB"),
    _cpu("five members: put 256 B, 64 outstanding", "five-put-64"),
    _cpu("five members: get, linearizable, 64 outstanding", "five-get-linearizable"),
    Row("five members, slow links and disks: put at the leader", "real-hardware", "p50_us", "µs p50"),
    Row("  against one round trip and one sync", "real-hardware", "p50_ratio", "x"),
    Row("  puts a second, 1,000 outstanding", "real-hardware", "per_second", "/s"),
    Row("  round trip", "real-hardware", "round_trip_us", "µs"),
    Row("  sync", "real-hardware", "sync_us", "µs"),
    Row("puts a second, 64 outstanding", "put-64", "per_second", "/s"),
    Row("puts a second, 1,000 outstanding", "put-1000", "per_second", "/s"),
    Row("linearizable gets a second", "get-linearizable", "per_second", "/s"),
    Row("limit of the busiest core loop: puts, 64 outstanding", "put-64", "loop_limit", "/s"),
    Row("  puts, 1,000 outstanding", "put-1000", "loop_limit", "/s"),
    Row("  linearizable gets", "get-linearizable", "loop_limit", "/s"),
    Row("  events on 10 streams", "watch-full-speed", "loop_limit", "/s"),
    Row("  events on 1,000 connections", "watch-1000-connections", "loop_limit", "/s"),
    Row("put, 64 outstanding: p99", "put-64", "p99_us", "µs"),
    Row("get, linearizable: p99", "get-linearizable", "p99_us", "µs"),
    Row("event on 10 streams: put to watcher, p99", "watch-10-streams", "p99_us", "µs"),
    Row("syncs for a put, one at a time", "syncs", "per_put_1", ""),
    Row("syncs for a put, 64 outstanding", "syncs", "per_put_64", ""),
    Row("syncs for a put, 1,000 outstanding", "syncs", "per_put_1000", ""),
]


def values(row, comparison, system):
    """The row's figure in each round that has measured it."""
    rounds = comparison["rounds"].get(system, [])
    return [measured[row.measure][row.value] for measured in rounds if row.value in measured.get(row.measure, {})]


def ratios(row, comparison, system):
    """cairn's figure divided by that of `system` in the same round. A machine's speed drifts between rounds."""
    pairs = zip(values(row, comparison, "cairn"), values(row, comparison, system))
    return [cairn / other for cairn, other in pairs if other]


def median(numbers):
    return statistics.median(numbers) if numbers else None


def lines(comparison):
    """(row, cairn, etcd, ratio) of every row that was measured. Each is the median of the rounds."""
    for row in ROWS:
        if cairn := values(row, comparison, "cairn"):
            yield row, median(cairn), median(values(row, comparison, "etcd")), median(ratios(row, comparison, "etcd"))


def spread(numbers):
    """The median, and the range of several numbers."""
    if len(numbers) < 2:
        return "".join(f"{each:.3g}" for each in numbers)
    return f"{median(numbers):.3g} ({min(numbers):.3g}-{max(numbers):.3g})"


def number(value):
    if value is None:
        return "-"
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}" if value >= 10 else f"{value:.2f}"


def table(comparison):
    machine = comparison["machine"]
    yield f"{machine['cpus']} CPUs, {machine['memory_gib']} GiB, {machine['kernel']}, data on {machine['file_system']}"
    mode = "quick" if comparison["quick"] else "full"
    rounds = max((len(measured) for measured in comparison["rounds"].values()), default=0)
    yield f"{mode} run, {rounds} round{'' if rounds == 1 else 's'} in turn; medians, and the range of cairn's ratios"
    for system, version in comparison.get("builds", {}).items():
        yield f"{system}: {version}"
    if comparison.get("tls"):
        yield "TLS with client certificates, for clients and between members"
    if comparison.get("auth"):
        yield "authentication on; the client is a user with one role and a session token"
    yield ""
    others = [system for system in comparison["rounds"] if system != "cairn"]
    yield f"{'':58} {'':11} {'cairn':>9}" + "".join(f" {system:>9}  {'ratio':24}" for system in others).rstrip()
    for row, cairn, _, _ in lines(comparison):
        line = f"{row.title:58} {row.unit:11} {number(cairn):>9}"
        for system in others:
            line += f" {number(median(values(row, comparison, system))):>9}  {spread(ratios(row, comparison, system)):24}"
        yield line.rstrip()
    yield ""
    if (comparison["etcd_version"] or "").startswith("3.4."):
        yield NOTE.format(version=comparison["etcd_version"])
