// The workloads by name; each runs to its end and returns what it measured.
#ifndef CAIRN_BENCHMARKS_LOAD_WORKLOAD_H_
#define CAIRN_BENCHMARKS_LOAD_WORKLOAD_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "benchmarks/load/options.h"
#include "benchmarks/load/result.h"

namespace cairn::load {

// One call after the other in each of `outstanding` places: put, get-serializable, get-linearizable, txn,
// lease-grant, fill, count, page.
absl::Status RunCalls(const Options& options, Meter& meter);

// One message after the other on each of `outstanding` keep-alive streams.
absl::Status RunKeepAlive(const Options& options, Meter& meter);

// watch: puts to one key that `watchers` watch; an operation is an event delivered. With rate < 0 nothing is
// put: prints "ready" when all watches stand and keeps them until the standard input ends.
absl::Status RunWatch(const Options& options, Meter& meter);

// failover: puts to every endpoint every few milliseconds; kills `kill_pid`; measures until a put that began
// after that is acknowledged.
absl::Status RunFailover(const Options& options, Meter& meter);

// first-get: tries to connect and read linearizably until it succeeds; reports the moment, as monotonic time.
absl::Status RunFirstGet(const Options& options, Meter& meter);

// status: which endpoint leads, as its place in the list; an error unless all agree.
absl::Status RunStatus(const Options& options, Meter& meter);

// paced: `rate` puts a second in turn to every endpoint, each on its due time; with a timeline of when each
// was due and answered. Those that find no connection or fail are counted as lost. SIGINT ends it early.
absl::Status RunPaced(const Options& options, Meter& meter);

// compact: to the newest revision, physically. defragment, snapshot, member-add: what etcd's API calls so;
// the snapshot's bytes are counted and dropped. All of the first endpoint.
absl::Status RunCompact(const Options& options, Meter& meter);
absl::Status RunDefragment(const Options& options, Meter& meter);
absl::Status RunSnapshot(const Options& options, Meter& meter);
absl::Status RunMemberAdd(const Options& options, Meter& meter);

// has-all: asks the first endpoint alone for its number of keys until it has them; reports the moment.
absl::Status RunHasAll(const Options& options, Meter& meter);

// The registry of services. registry-register, -heartbeat: `batch` instances a call; -discover,
// -discover-stale: of services of a hundred instances each, `keys` in all.
absl::Status RunRegistryCalls(const Options& options, Meter& meter);

// fleet-cairn, fleet-etcd: `watchers` hosts run `keys` instances, and check their lists. fleet/fleet.cc has
// the commands that it takes on the standard input.
absl::Status RunFleet(const Options& options, Meter& meter);

// Dynamic configuration. config-get: an effective configuration of fifty items, twenty of them a parent's.
absl::Status RunConfigGet(const Options& options, Meter& meter);
// config-publish: releases of fifty items, all changed; each place has a namespace of its own.
absl::Status RunConfigPublish(const Options& options, Meter& meter);
// config-edit: releases of one item, into `keys` namespaces in turn.
absl::Status RunConfigEdit(const Options& options, Meter& meter);
// config-watch: `watchers` streams watch one namespace; `operations` releases of it that change one item, one
// after the other.
absl::Status RunConfigWatch(const Options& options, Meter& meter);

// dns-srv: SRV questions over UDP to the first endpoint, about `keys` services named service-0, service-1, ….
absl::Status RunDnsSrv(const Options& options, Meter& meter);

// xds-change: `streams` ADS streams on `connections` subscribe to a service of `keys` instances. One instance
// changes its address `operations` times. Prints a dot for each change on the standard error.
absl::Status RunXdsChange(const Options& options, Meter& meter);

// ZooKeeper's protocol. zookeeper-fill: creates a tree with `keys` leaves, `batch` in each multi.
absl::Status RunZooKeeperFill(const Options& options, Meter& meter);
// zookeeper-set, -get: of random leaves of that tree. zookeeper-create: of nodes whose names follow from
// `seed`.
absl::Status RunZooKeeperNodes(const Options& options, Meter& meter);
// zookeeper-lock: creates and deletes `keys` ephemeral sequential children of /lock-KEYS, and leaves ten
// more.
absl::Status RunZooKeeperLock(const Options& options, Meter& meter);
// zookeeper-children: lists the children of /lock-KEYS.
absl::Status RunZooKeeperChildren(const Options& options, Meter& meter);
// zookeeper-failover: writes through the first endpoint, one set at a time, and kills `kill_pid` after the
// warm-up. Measures the longest time between two acknowledgements, until `seconds` after the first new one.
absl::Status RunZooKeeperFailover(const Options& options, Meter& meter);

// Returns a session token for `user` from the first endpoint.
absl::StatusOr<std::string> LogIn(const Options& options);
// enable-auth: adds `root` and `user`, both with `password`, and turns authentication on. `user` may read and
// write the keys that begin with a lower-case letter.
absl::Status RunEnableAuth(const Options& options, Meter& meter);
// login: logs in `rate` times a second, or `outstanding` at a time if `rate` is 0.
// login-wrong: does the same with a wrong password, which costs the member one hash each time.
absl::Status RunLogin(const Options& options, Meter& meter);

// connect: `connections` clients connect, make one get and close, `outstanding` at a time.
absl::Status RunConnect(const Options& options, Meter& meter);
// hold: the clients keep their connections. Prints "ready" and waits until the standard input ends.
absl::Status RunHold(const Options& options, Meter& meter);
// reconnect: the clients connect to the first endpoint, and `kill_pid` is killed. Measures the time until the
// other endpoints have served all of them.
absl::Status RunReconnect(const Options& options, Meter& meter);

}  // namespace cairn::load

#endif  // CAIRN_BENCHMARKS_LOAD_WORKLOAD_H_
