"""The table: what was measured on both sides, and the ratio."""

import statistics

NOTE = (
    "etcd {version} is slow in reads that follow writes and in transactions, for their read transactions wait for the "
    "write buffer; this was mended in etcd 3.5. The ratios of those rows say less than the others."
)


class Row:
    """One figure of a workload. `statistic` chooses it from the rounds."""

    def __init__(self, title, measure, value, unit, statistic=min):
        self.title, self.measure, self.value, self.unit = title, measure, value, unit
        self.statistic = statistic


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
    *(Row(f"  the same with syncs of {ms} ms", "slow-failover", f"at_{ms}_ms", "ms median") for ms in (1, 100, 400, 900)),
    Row("longest write gap, leader killed with -9: median", "gaps", "kill_gap_median_ms", "ms"),
    Row("longest write gap, leader killed with -9: worst", "gaps", "kill_gap_worst_ms", "ms"),
    Row("longest write gap, leader stopped with SIGTERM: worst", "gaps", "term_gap_worst_ms", "ms"),
    Row("a fourth, empty member has many keys", "join", "join_s", "s", statistic=statistics.median),
    Row("  p99 of 500 puts/s meanwhile, against quiet", "join", "p99_ratio", "x", statistic=statistics.median),
    Row("snapshot save of many keys", "snapshot", "snapshot_s", "s", statistic=statistics.median),
    Row("  p99 of 500 puts/s meanwhile, against quiet", "snapshot", "p99_ratio", "x", statistic=statistics.median),
    Row("compaction of superseded values", "compaction", "compaction_s", "s", statistic=statistics.median),
    Row("  p99 of 500 puts/s meanwhile, against quiet", "compaction", "p99_ratio", "x", statistic=statistics.median),
    Row("  longest time without an acknowledgement", "compaction", "longest_gap_ms", "ms", statistic=statistics.median),
    Row("defragment: longest time without an acknowledgement", "compaction", "defragment_longest_gap_ms", "ms", statistic=statistics.median),
    _cpu("login with a known password, 16 outstanding", "login"),
    Row("  logins a second", "login", "per_second", "/s", statistic=max),
    Row("  p99 of 500 puts/s beside 1,000 logins/s, against quiet", "login", "p99_ratio", "x", statistic=statistics.median),
    Row("login that needs a hash", "login", "hash_cpu_ms", "ms CPU"),
    _cpu("connect, get and close, 64 outstanding", "connect"),
    Row("  connections a second and core", "connect", "per_core_second", "/s", statistic=max),
    Row("memory of an idle connection", "idle-connections", "kib_per_connection", "KiB"),
    Row("10,000 clients lose their member: all served again", "reconnect", "seconds", "s"),
    Row("  repeated attempts", "reconnect", "retries", "", statistic=max),
    Row("  elections meanwhile", "reconnect", "elections", "", statistic=max),
    Row("at rest, all three members: CPU", "rest", "cpu_percent", "% of a core"),
    Row("at rest, all three members: memory", "rest", "resident_mib", "MiB"),
    _cpu("five members: put 256 B, 64 outstanding", "five-put-64"),
    _cpu("five members: get, linearizable, 64 outstanding", "five-get-linearizable"),
    Row("five members, slow links and disks: put at the leader", "real-hardware", "p50_us", "µs p50"),
    Row("  against one round trip and one sync", "real-hardware", "p50_ratio", "x"),
    Row("  puts a second, 1,000 outstanding", "real-hardware", "per_second", "/s", statistic=max),
    Row("  round trip", "real-hardware", "round_trip_us", "µs", statistic=statistics.median),
    Row("  sync", "real-hardware", "sync_us", "µs", statistic=statistics.median),
    Row("puts a second, 64 outstanding", "put-64", "per_second", "/s", statistic=max),
    Row("puts a second, 1,000 outstanding", "put-1000", "per_second", "/s", statistic=max),
    Row("linearizable gets a second", "get-linearizable", "per_second", "/s", statistic=max),
    Row("limit of the busiest core loop: puts, 64 outstanding", "put-64", "loop_limit", "/s", statistic=max),
    Row("  puts, 1,000 outstanding", "put-1000", "loop_limit", "/s", statistic=max),
    Row("  linearizable gets", "get-linearizable", "loop_limit", "/s", statistic=max),
    Row("  events on 10 streams", "watch-full-speed", "loop_limit", "/s", statistic=max),
    Row("  events on 1,000 connections", "watch-1000-connections", "loop_limit", "/s", statistic=max),
    Row("put, 64 outstanding: p99", "put-64", "p99_us", "µs"),
    Row("get, linearizable: p99", "get-linearizable", "p99_us", "µs"),
    Row("event on 10 streams: put to watcher, p99", "watch-10-streams", "p99_us", "µs"),
    Row("syncs for a put, one at a time", "syncs", "per_put_1", ""),
    Row("syncs for a put, 64 outstanding", "syncs", "per_put_64", ""),
    Row("syncs for a put, 1,000 outstanding", "syncs", "per_put_1000", ""),
]


def best(row, rounds):
    """The least disturbed round's figure: neighbours and the host only ever make a figure worse."""
    values = [measured[row.measure][row.value] for measured in rounds if row.value in measured.get(row.measure, {})]
    return row.statistic(values) if values else None


def lines(comparison):
    """(row, cairn, etcd, ratio) of every row that was measured."""
    for row in ROWS:
        cairn = best(row, comparison["rounds"]["cairn"])
        etcd = best(row, comparison["rounds"].get("etcd", []))
        if cairn is None:
            continue
        yield row, cairn, etcd, cairn / etcd if etcd else None


def number(value):
    if value is None:
        return "-"
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}" if value >= 10 else f"{value:.2f}"


def table(comparison):
    machine = comparison["machine"]
    yield f"{machine['cpus']} CPUs, {machine['memory_gib']} GiB, {machine['kernel']}, data on {machine['file_system']}"
    mode = "quick" if comparison["quick"] else "full"
    rounds = max((len(measured) for measured in comparison["rounds"].values()), default=0)
    yield f"{mode} run, {rounds} round{'' if rounds == 1 else 's'} in turn; the best round's figure each"
    if comparison.get("tls"):
        yield "TLS with client certificates, for clients and between members"
    if comparison.get("auth"):
        yield "authentication on; the client is a user with one role and a session token"
    yield ""
    yield f"{'':58} {'cairn':>9} {'etcd':>9}  {'':11} {'ratio':>6}"
    for row, cairn, etcd, ratio in lines(comparison):
        share = "" if ratio is None else f"1/{1 / ratio:.1f}" if 0 < ratio < 1 else f"{ratio:.2f}"
        yield f"{row.title:58} {number(cairn):>9} {number(etcd):>9}  {row.unit:11} {share:>6}".rstrip()
    yield ""
    if (comparison["etcd_version"] or "").startswith("3.4."):
        yield NOTE.format(version=comparison["etcd_version"])
