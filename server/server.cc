#include "server/server.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "common/version.h"
#include "server/core/guard/process_memory.h"
#include "server/core/node/directory_level.h"
#include "server/etcd_data.h"
#include "server/wire/transport/transport_metrics.h"

namespace cairn::server {
namespace {

// The doors refuse what is too large as etcd counts it; our log's envelope around a request is larger than
// etcd's.
constexpr size_t kEnvelopeBytes = 64;

// A member that stops waits this long for the calls in progress, which covers a slow disk or an election.
// Watches, long polls and idle streams of renewals end at once.
constexpr absl::Duration kShutdownGrace = absl::Seconds(5);

Build OwnBuild(const Options& options) {
  return {.version = kVersion,
          .ports = {!options.UrlsOf("listen-dns-urls").empty(),
                    !options.UrlsOf("listen-zookeeper-urls").empty()}};
}

absl::Status Annotate(const absl::Status& status, const std::string& what) {
  return absl::Status(status.code(), absl::StrCat(what, ": ", status.message()));
}

MemberInfo KnownMember(raft::NodeId id, std::string name, std::vector<std::string> peer_urls) {
  MemberInfo info;
  info.id = id;
  info.name = std::move(name);
  info.peer_urls = std::move(peer_urls);
  return info;
}

std::vector<std::string> Strings(const std::vector<Url>& urls) {
  std::vector<std::string> strings;
  for (const Url& url : urls) strings.push_back(url.ToString());
  return strings;
}

std::vector<std::string> PeerUrlsIn(const storage::Store& store) {
  std::vector<std::string> urls;
  for (const internal::MemberRecord& member : store.Members()) {
    if (!member.removed()) urls.insert(urls.end(), member.peer_urls().begin(), member.peer_urls().end());
  }
  return urls;
}

}  // namespace

Server::Server(Options options, const Dependencies& dependencies)
    : options_(std::move(options)),
      loop_(dependencies.loop),
      random_(dependencies.random),
      log_(dependencies.log) {}

Server::~Server() {
  loop_.Quiesce();
  if (node_ != nullptr) node_->SetAdmission(nullptr);
}

absl::Status Server::Start(OnEnd on_end, SetStart start) {
  on_end_ = std::move(on_end);
  // This check comes first, because --auto-tls writes into the data directory.
  if (absl::Status status = CheckForEtcdData(options_); !status.ok()) return status;
  if (absl::Status status = OpenTls(); !status.ok()) return status;
  if (absl::Status status = secret_keys_.Open(options_.security.secret_key_file); !status.ok()) return status;
  if (options_.member_set) return StartInSet(start);
  if (absl::Status status = FindIdentity(); !status.ok()) return status;
  if (joining_ != nullptr || srv_search_ != nullptr) return absl::OkStatus();
  return Run();
}

absl::Status Server::HoldDirectory() {
  if (options_.opened_dir.valid()) return absl::OkStatus();
  absl::StatusOr<HeldDirectory> held = storage::HoldDataDir(options_.data_dir);
  if (!held.ok()) return Annotate(held.status(), "cannot open the data directory " + options_.data_dir);
  options_.opened_dir = *std::move(held);
  if (!options_.opened_dir.follows_moves()) {
    log_.Warn("this member can harm a directory that takes its data directory's place: mount /proc",
              {{"data_dir", options_.data_dir}});
  }
  return absl::OkStatus();
}

absl::Status Server::OpenTls() {
  SecurityOptions security = options_.security;
  for (wire::TlsSettings* tls : {&security.client_tls, &security.peer_tls}) {
    if (!tls->is_self_signed()) continue;
    // The member keeps these files in its data directory, and makes them again when they are missing.
    if (absl::Status status = HoldDirectory(); !status.ok()) return status;
    for (std::string* file : {&tls->cert_file, &tls->key_file})
      file->replace(0, options_.data_dir.size(), options_.opened_dir.path());
  }
  return WithRealPaths(tls_.Open(loop_.io(), security, log_));
}

absl::StatusOr<std::optional<storage::Identity>> Server::PeekIdentity() const {
  absl::StatusOr<std::optional<storage::Identity>> stored =
      storage::PeekIdentity(options_.opened_dir.valid() ? options_.opened_dir.path() : options_.data_dir);
  if (!stored.ok()) return Annotate(stored.status(), "cannot open the data directory " + options_.data_dir);
  return stored;
}

// The data directory knows best; the flags about the initial cluster count for a member without data alone.
absl::Status Server::FindIdentity() {
  const absl::StatusOr<std::optional<storage::Identity>> stored = PeekIdentity();
  if (!stored.ok()) return stored.status();
  if (!stored->has_value()) {
    if (options_.srv.domain.empty()) return FollowFlags();
    SearchDns();
    return absl::OkStatus();
  }
  identity_ = **stored;
  known_members_ = {
      KnownMember(identity_.member_id, options_.name, Strings(options_.initial_advertise_peer_urls))};
  if (options_.srv.domain.empty()) ResumeFounding();
  return absl::OkStatus();
}

void Server::ResumeFounding() {
  const absl::StatusOr<ClusterIdentity> flags =
      MakeClusterIdentity(options_.initial_cluster, options_.initial_cluster_token, options_.name);
  if (!options_.join_existing && flags.ok() && identity_.cluster_id == flags->cluster_id &&
      identity_.member_id == flags->self) {
    FoundCluster(*flags);
  }
}

void Server::SearchDns() {
  log_.Info("looking for the members in DNS", {{"domain", options_.srv.domain}});
  srv_search_ =
      std::make_unique<SrvSearch>(options_, loop_, log_, [this](std::vector<InitialMember> members) {
        srv_search_.reset();
        const absl::Status status = RunWith(std::move(members));
        if (status.ok()) return;
        log_.Error("cannot start", {{"reason", status}});
        End(status);
      });
}

absl::Status Server::RunWith(std::vector<InitialMember> members) {
  options_.srv = {};
  options_.initial_advertise_peer_urls =
      std::ranges::find(members, options_.name, &InitialMember::name)->peer_urls;
  options_.initial_cluster = std::move(members);
  if (storage_.directory != nullptr) {
    ResumeFounding();
    return Run();
  }
  const absl::Status status = FollowFlags();
  return status.ok() && joining_ == nullptr ? Run() : status;
}

absl::Status Server::FollowFlags() {
  if (absl::Status sensible = CheckInitialCluster(options_); !sensible.ok()) return sensible;
  if (options_.join_existing) {
    Join();
    return absl::OkStatus();
  }
  const absl::StatusOr<ClusterIdentity> flags =
      MakeClusterIdentity(options_.initial_cluster, options_.initial_cluster_token, options_.name);
  if (!flags.ok()) return flags.status();
  FoundCluster(*flags);
  return absl::OkStatus();
}

void Server::FoundCluster(const ClusterIdentity& flags) {
  found_cluster_ = true;
  identity_.cluster_id = flags.cluster_id;
  identity_.member_id = flags.self;
  known_members_.clear();
  for (const ClusterMember& member : flags.members) {
    known_members_.push_back(KnownMember(member.id, member.name, Strings(member.peer_urls)));
  }
}

void Server::Join() {
  Joining::Options options;
  options.transport.tls = tls_.peers();
  options.transport.AllowFor(options_.election_timeout);
  options.transport.resolve = PeerResolver(options_.mdns_cluster);
  options.own = options_.initial_advertise_peer_urls;
  options.own_incarnation = identity_.incarnation_id;
  for (const InitialMember& member : options_.initial_cluster) {
    if (member.name == options_.name) continue;
    options.ask.insert(options.ask.end(), member.peer_urls.begin(), member.peer_urls.end());
  }
  log_.Info("joining the cluster", {{"name", options_.name}, {"asking", JoinUrls(options.ask)}});
  joining_ =
      std::make_unique<Joining>(std::move(options), loop_, log_, [this](absl::StatusOr<JoinedAs> joined) {
        joined.ok() ? RunAs(std::optional(*std::move(joined))) : RunAs(joined.status());
        joining_.reset();
      });
}

absl::Status Server::StartInSet(SetStart start) {
  const absl::StatusOr<std::optional<storage::Identity>> stored = PeekIdentity();
  if (!stored.ok()) return stored.status();
  identity_ = stored->value_or(storage::Identity());
  if (stored->has_value()) {
    if (absl::Status opened = OpenStorage(); !opened.ok()) return opened;
  }
  in_set_ = std::make_unique<MemberInSet>(
      MemberInSet::Member{options_, loop_, random_, log_, tls_.peers(), identity_, storage_,
                          [this](Transport& transport) { return BindPeerPorts(transport); },
                          [this](const absl::StatusOr<std::optional<JoinedAs>>& joined) { RunAs(joined); },
                          [this](SetStart next) {
                            next_start_ = next;
                            Shutdown();
                          }},
      start);
  const OwnDirectory own = in_set_->DescribeDirectory();
  // The voters do not ask observers, and would found a second cluster beside this one.
  if (const internal::SetMember* row = RowOf(own.table, own.answer.member_id());
      row != nullptr && !row->removed() && !row->observer() &&
      options_.member_set.value_or(MemberSet()).observer) {
    return absl::InvalidArgumentError(absl::StrCat(
        "--member-set-observer is set, but ", options_.data_dir,
        " belongs to a voter: recover the data under the name of member 0, and into its data directory"));
  }
  // The member's own state may say that it has been removed.
  const bool runs =
      start == SetStart::kUsual && own.answer.has_data() && !absl::IsUnauthenticated(CheckState());
  if (!runs && !options_.member_set.value_or(MemberSet()).takes_over) return in_set_->Wait();
  if (!own.answer.has_data()) {
    return absl::InvalidArgumentError(absl::StrCat("--member-set-take-over needs data in ", options_.data_dir,
                                                   ": make it with cairn snapshot restore"));
  }
  if (!runs) {
    log_.Info("the set has taken over the restored cluster", {{"cluster", FormatId(identity_.cluster_id)}});
    loop_.Post([this] { Stop(); });
    return absl::OkStatus();
  }
  known_members_ = {
      KnownMember(identity_.member_id, options_.name, Strings(options_.initial_advertise_peer_urls))};
  if (own.is_founder) FoundCluster(in_set_->FoundersIdentity().value_or(ClusterIdentity()));
  return Run();
}

void Server::RunAs(const absl::StatusOr<std::optional<JoinedAs>>& joined) {
  if (const std::optional<JoinedAs> as = joined.value_or(std::nullopt)) {
    identity_.cluster_id = as->cluster_id;
    identity_.member_id = as->self;
    known_members_.clear();
    for (const internal::MemberRecord& member : as->members) {
      MemberInfo info = KnownMember(raft::NodeId(member.member_id()), member.name(),
                                    {member.peer_urls().begin(), member.peer_urls().end()});
      info.role = RoleOf(member);
      known_members_.push_back(std::move(info));
    }
  } else if (joined.ok()) {
    FoundCluster(in_set_->FoundersIdentity().value_or(ClusterIdentity()));
  }
  const absl::Status status = joined.ok() ? Run() : joined.status();
  if (status.ok()) return;
  log_.Error("cannot start", {{"reason", status}});
  End(status);
}

absl::Status Server::Run() {
  log_.Info("starting", {{"version", kVersion},
                         {"name", options_.name},
                         {"member", FormatId(identity_.member_id.value())},
                         {"cluster", FormatId(identity_.cluster_id)},
                         {"data_dir", options_.data_dir}});
  if (!options_.security.unprotected_urls.empty()) {
    log_.Warn("other machines can reach this member without TLS or without a certificate",
              {{"urls", JoinUrls(options_.security.unprotected_urls)}});
  }
  absl::Status status = OpenStorage();
  if (status.ok() && !options_.srv.domain.empty()) {
    // A member that knows its cluster must start without DNS.
    if (storage_.keeper->store().configuration().voters.empty() &&
        storage_.log->initial_conf_changes().empty()) {
      SearchDns();
      return absl::OkStatus();
    }
  } else if (status.ok() && options_.member_set) {
    ReportMove();
  } else if (status.ok() && !found_cluster_ && joining_ == nullptr) {
    // One that joins has been told by the cluster whose the directory is.
    if (storage_.IsUnused()) return BeginAgain();
    ReportFlags();
  }
  if (status.ok()) status = ListenForPeers();
  if (status.ok()) status = CheckState();
  if (!status.ok()) return status;
  MakeNode();
  file_watch_ = std::make_unique<FileWatch>(*node_, node_->queries(), storage_, log_);
  status = OpenFrontend();
  if (!status.ok()) return status;
  node_->Start();
  guard_->Start();
  age_recorder_ =
      std::make_unique<AgeRecorder>(*node_, options_.opened_dir.path(), identity_.incarnation_id, log_);
  OnNeedToCatchUpChanged();
  transport_->Start(node_.get(), [this] { return DescribeMembers(); });
  if (in_set_ != nullptr) in_set_->Serve(*node_, *transport_);
  if (!options_.mdns_cluster.empty()) {
    mdns_ =
        std::make_unique<MemberMdns>(options_, loop_, log_, [this] { return PeerUrlsIn(node_->store()); });
  }
  memory_trimmer_ = std::make_unique<MemoryTrimmer>(loop_, MemoryTrimmer::ProcessMemory());
  pause_watch_ = std::make_unique<PauseWatch>(loop_, std::bind_front(&PauseLog::OnLateLoop, &pauses_));
  return absl::OkStatus();
}

// A member that started with wrong flags, or not to its end, may do so again with the right ones.
absl::Status Server::BeginAgain() {
  log_.Info(
      "the data directory holds nothing yet: the flags about the initial cluster count, as for an empty one",
      {{"data_dir", options_.data_dir}});
  const absl::Status status = FollowFlags();
  return status.ok() && joining_ == nullptr ? Run() : status;
}

bool Server::ReportMove() const {
  const std::vector<std::string> urls = Strings(options_.initial_advertise_peer_urls);
  const std::vector<internal::MemberRecord> members = storage_.keeper->store().Members();
  const auto self = std::find_if(members.begin(), members.end(), [&](const internal::MemberRecord& member) {
    return member.member_id() == identity_.member_id.value();
  });
  const bool known =
      self != members.end() &&
      std::is_permutation(urls.begin(), urls.end(), self->peer_urls().begin(), self->peer_urls().end());
  // Who listens on all addresses and says no more has not said where it is.
  const bool says_where =
      std::none_of(options_.initial_advertise_peer_urls.begin(), options_.initial_advertise_peer_urls.end(),
                   [](const Url& url) { return url.IsUnspecified(); });
  if (self != members.end() && !known && says_where) {
    log_.Warn(
        absl::StrCat("the others call this member where it was, not where the flags say: if it has moved, "
                     "cairn member update ",
                     FormatId(self->member_id()), " --peer-urls ", absl::StrJoin(urls, ",")),
        {{"known_as", absl::StrJoin(self->peer_urls(), ",")}});
  }
  return known;
}

void Server::ReportFlags() const {
  // The ids of a cluster that was restored come from its data: then the flags may be right all the same.
  const bool known = ReportMove();
  if (options_.join_existing) return;
  log_.Log(known ? LogLevel::kInfo : LogLevel::kWarn,
           "the flags about the initial cluster have no effect: the data directory knows its members",
           {{"member", FormatId(identity_.member_id.value())},
            {"cluster", FormatId(identity_.cluster_id)},
            {"data_dir", options_.data_dir}});
}

internal::MemberAnswer Server::DescribeMembers() const {
  internal::MemberAnswer answer;
  const std::vector<internal::MemberRecord> members = node_->store().Members();
  if (members.empty()) return answer;
  answer.set_cluster_id(identity_.cluster_id);
  for (const internal::MemberRecord& member : members) *answer.add_members() = member;
  return answer;
}

absl::Status Server::OpenStorage() {
  if (storage_.directory != nullptr) {  // unused
    const storage::Identity& stored = storage_.directory->identity();
    if (stored.cluster_id == identity_.cluster_id && stored.member_id == identity_.member_id) {
      return absl::OkStatus();
    }
    if (absl::Status status = storage_.directory->BeginAnew(); !status.ok()) return status;
    const storage::MemberStorage closed = std::move(storage_);
  }
  if (absl::Status status = HoldDirectory(); !status.ok()) return status;
  storage::MemberStorageOptions options;
  options.held = options_.opened_dir;
  options.identity = identity_;
  options.identity.incarnation_id = random_.Next() | 1;  // of a new directory
  options.start_token = random_.Next();
  const storage::PostFn post = [this](absl::AnyInvocable<void()> fn) { loop_.Post(std::move(fn)); };
  options.log.post = post;
  options.log.on_sync = [this](absl::Duration took) { syncs_.Add(took); };
  options.log.on_slow_sync = [this](absl::Duration took) { pauses_.OnSlowSync(took); };
  options.log.on_full = [this](const absl::Status& reason) { OnLogStalled(reason); };
  options.log.on_wal_replaced = [this](const std::string& path) { file_watch_->OnWalReplaced(path); };
  options.keeper.engine.post = post;
  options.keeper.engine.on_fatal = [this](absl::Status reason) { OnFatal(reason); };
  options.keeper.store.max_txn_ops = options_.max_txn_ops;
  // The log is cut up to what is flushed; an entry holds at least one command.
  options.keeper.store.flush_work = std::min(options.keeper.store.flush_work, options_.snapshot_count);
  options.keeper.offload = [this](absl::AnyInvocable<void()> work, absl::AnyInvocable<void()> done) {
    loop_.Offload(std::move(work), std::move(done));
  };
  options.keeper.new_snapshot_id = [this] { return random_.Next() | 1; };
  const absl::Duration began = loop_.Now();
  absl::StatusOr<storage::MemberStorage> storage = storage::OpenMemberStorage(options);
  if (absl::IsResourceExhausted(storage.status())) {
    // The guard would give the reserve up, and has not begun.
    log_.Warn("no room to open the data directory: once more without the reserve",
              {{"reason", storage.status()}});
    if (absl::Status dropped = MakePosixVolume(options_.opened_dir.path())->DropReserve(); !dropped.ok())
      return dropped;
    storage = storage::OpenMemberStorage(std::move(options));
  }
  if (!storage.ok()) return Annotate(storage.status(), "cannot open the data directory " + options_.data_dir);
  storage_ = *std::move(storage);
  identity_ = storage_.directory->identity();
  const storage::Store& store = storage_.keeper->store();
  log_.Info("data loaded", {{"took", loop_.Now() - began},
                            {"keys", store.key_count()},
                            {"feature_level", storage::NumberOf(store.level())},
                            {"revision", store.revision().value()},
                            {"applied_index", store.applied_index().value()},
                            {"last_index", storage_.log->LastIndex().value()}});
  // After a crash, the state can be far behind the log.
  const storage::Level level = DirectoryLevel(store.level(), storage_.log->initial_conf_changes()).level();
  if (level < storage::kFloorLevel && storage_.log->LastIndex() > raft::LogIndex(0)) {
    log_.Warn(
        "this member serves no clients until the feature level has risen. A leader with this build raises it "
        "at once, and older builds cannot return then",
        {{"feature_level", storage::NumberOf(level)}, {"needed", storage::NumberOf(storage::kFloorLevel)}});
  }
  if (const uint64_t torn_bytes = storage_.log->stats().torn_bytes; torn_bytes != 0) {
    log_.Warn("the log ended with a write that a power cut tore before it was acknowledged: cut off",
              {{"bytes", torn_bytes}});
  }
  return absl::OkStatus();
}

absl::Status Server::ListenForPeers() {
  TransportOptions options;
  options.cluster_id = identity_.cluster_id;
  options.self = identity_.member_id;
  options.start = ShownStart(identity_.incarnation_id, storage_.start, *storage_.log);
  options.start.build = OwnBuild(options_);
  for (const Url& url : options_.initial_advertise_peer_urls) {
    if (!url.IsUnspecified()) options.advertised_urls.push_back(url.ToString());
  }
  options.tls = tls_.peers();
  options.resolve = PeerResolver(options_.mdns_cluster);
  options.heartbeat_interval = options_.heartbeat_interval;
  options.AllowFor(options_.election_timeout);
  options.verify_peer_hosts = options_.security.verify_peer_hosts;
  transport_ = std::make_unique<Transport>(options, loop_, random_, log_);
  return BindPeerPorts(*transport_);
}

absl::Status Server::BindPeerPorts(Transport& transport) const {
  const std::vector<Url>& urls = options_.listen_peer_urls;
  for (const Url& url : urls) {
    const bool is_shared = HasOtherScheme(urls, url);
    if (is_shared && !url.tls) continue;  // The listener of the https URL serves both.
    const bool v6_only = std::any_of(urls.begin(), urls.end(), [&](const Url& other) {
      return other.port == url.port && other.host.find(':') == std::string::npos;
    });
    const absl::StatusOr<uint16_t> port = transport.Listen(url, v6_only, is_shared);
    if (!port.ok()) return port.status();
  }
  return absl::OkStatus();
}

absl::Status Server::CheckState() const {
  const storage::Store& store = storage_.keeper->store();
  const raft::Configuration& configuration = store.configuration();
  const bool in_log = !storage_.log->initial_conf_changes().empty();
  if (configuration.voters.empty() && !in_log && storage_.log->LastIndex() > raft::LogIndex(0)) {
    return absl::FailedPreconditionError(
        absl::StrCat(options_.data_dir,
                     " was written by a version without configurations in the log: begin with an empty data "
                     "directory"));
  }
  const bool may_have_joined = options_.join_existing || options_.member_set.has_value();
  if (!found_cluster_ && !may_have_joined && configuration.voters.empty() && !in_log) {
    return absl::FailedPreconditionError(absl::StrCat(options_.data_dir, " was made for cluster ",
                                                      FormatId(identity_.cluster_id), ", member ",
                                                      FormatId(identity_.member_id.value()),
                                                      ", which that cluster counts on already, and the flags "
                                                      "name another one: give them as they were then, "
                                                      "or begin with an empty data directory"));
  }
  if (in_log || configuration.Contains(identity_.member_id)) return absl::OkStatus();
  for (const internal::MemberRecord& member : store.Members()) {
    if (member.removed() && member.member_id() == identity_.member_id.value()) return RemovedStatus();
  }
  return absl::OkStatus();
}

absl::Status Server::RemovedStatus() const {
  return absl::UnauthenticatedError(absl::StrCat(
      "member ", FormatId(identity_.member_id.value()),
      " has been removed from the cluster: its data directory ", options_.data_dir,
      " is of no more use; to come back, add a new member and start it with an empty data directory"));
}

void Server::MakeNode() {
  NodeOptions options;
  options.cluster_id = identity_.cluster_id;
  options.self = identity_.member_id;
  options.name = options_.name;
  options.incarnation = identity_.incarnation_id;
  options.start = storage_.start;
  options.members = known_members_;
  options.found_cluster = found_cluster_;
  options.wall_clock_ms = [] { return absl::ToUnixMillis(absl::Now()); };
  options.build = OwnBuild(options_);
  options.finish_upgrades_after = options_.finish_upgrades_after;
  options.max_learners = options_.max_learners;
  ReadRecordedAge(options_.opened_dir.path(), identity_.incarnation_id, &options);
  options.client_urls = Strings(options_.advertise_client_urls);
  options.heartbeat_interval = options_.heartbeat_interval;
  options.election_timeout = options_.election_timeout;
  options.max_request_bytes = options_.max_request_bytes + kEnvelopeBytes;
  options.log_cut.entries = options_.snapshot_count;
  options.log_cut.keep_entries = std::min(options.log_cut.keep_entries, options_.snapshot_count);
  // The defaults suit an election timeout of a second. A longer one tells of a slower network or disk.
  for (absl::Duration* wait :
       {&options.snapshot_sending.max_silence, &options.snapshot_receiving.give_up_after})
    *wait = std::max(*wait, 5 * options_.election_timeout);
  options.snapshot_receiving.resend_after =
      std::max(options.snapshot_receiving.resend_after, options_.election_timeout);
  options.watch.progress_notify_interval = options_.watch_progress_notify_interval;
  node_ = std::make_unique<Node>(
      std::move(options),
      Node::Dependencies{loop_, *transport_, random_, *storage_.log, *storage_.keeper, *this});
  GuardOptions guard;
  guard.quota_backend_bytes = options_.quota_backend_bytes;
  guard.auto_compaction = options_.auto_compaction;
  guard.queries = &node_->queries();
  guard.memory = {ReadUsedMemory, [setting = options_.memory_limit_bytes] {
                    return setting == 0 ? ReadMemoryLimit()
                                        : static_cast<uint64_t>(std::max<int64_t>(setting, 0));
                  }};
  guard_ =
      std::make_unique<Guard>(std::move(guard), *node_, MakePosixVolume(options_.opened_dir.path()), log_);
  node_->SetAdmission(guard_.get());
}

absl::Status Server::OpenFrontend() {
  const auto add_metrics = [this](MetricFamilies* out) {
    AddTransportMetrics(identity_.member_id, transport_->stats(), out);
    pauses_.AddMetrics(out);
    file_watch_->AddMetrics(out);
  };
  frontend_ = std::make_unique<Frontend>(
      options_, Frontend::Dependencies{loop_, random_, *node_, node_->queries(), node_->upgrades(), tls_,
                                       secret_keys_.in_use(), syncs_, log_, add_metrics,
                                       [this] { return transport_->stats().strays; },
                                       [this] { return file_watch_->Judge(); }, file_watch_->holds()});
  return frontend_->Open();
}

void Server::Stop() {
  next_start_.reset();
  if (!stopping_) TellSystemd("STOPPING=1");
  Shutdown();
}

void Server::Shutdown() {
  if (stopping_) return;
  stopping_ = true;
  if (in_set_ != nullptr) in_set_->Stop();
  log_.Info("stopping", {{"name", options_.name}});
  if (node_ == nullptr) {  // it has not found its cluster yet
    joining_.reset();
    srv_search_.reset();
    log_.Info("stopped", {{"name", options_.name}});
    return End(absl::OkStatus());
  }
  node_->HandOver([this] {
    frontend_->Close(kShutdownGrace, [this] {
      mdns_.reset();
      age_recorder_.reset();
      node_->Stop();
      transport_->Stop();
      log_.Info("stopped", {{"name", options_.name}});
      End(ends_with_);
    });
  });
}

void Server::End(const absl::Status& status) {
  if (on_end_ == nullptr) return;
  OnEnd on_end = std::exchange(on_end_, nullptr);
  on_end(status);
}

}  // namespace cairn::server
