#include "server/api/consul/keys/store_reads.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/errors.h"

namespace cairn::server {

using storage::Revision;

namespace {
constexpr absl::Duration kTellSlice = absl::Milliseconds(2);
constexpr absl::Duration kLeastWaitForOtherKeys = absl::Milliseconds(500);
// The loop writes an answer of this size in a few milliseconds.
constexpr size_t kRowsOnLoop = 1'000;
constexpr size_t kRowBytesOnLoop = 1 << 20;
constexpr size_t kKeyAnswerBytesKept = 16 << 20;

// The scopes of a path with doubled slashes depend on the caller's rights.
std::string QuestionOf(const HttpRequest& request, const StoreReads::Scopes& scopes) {
  AnswerKey key{.question = absl::StrCat(scopes.size(), " ")};
  for (const storage::ScanScope& scope : scopes) key.Add(scope.prefix);
  key.Add(request.path);
  for (const auto& [name, value] : request.query) {
    if (name == "index" || name == "wait" || name == "token") continue;
    key.Add(name);
    key.Add(value);
  }
  return std::move(key.question);
}
}  // namespace

struct StoreReads::Read {
  // Sessions need only the login that their routes ask for.
  std::vector<storage::Need> needs() const {
    using enum storage::Need::Kind;
    std::vector<storage::Need> all;
    for (const storage::ScanScope& scope : scopes) {
      if (scope.space == storage::Space::kEtcd)
        all.push_back({scope.single ? kRead : kReadPrefix, scope.prefix});
    }
    return all;
  }

  HttpRequest request;
  ConsulQuery query;
  Scopes scopes;
  RenderRows render;
  std::string question;
};

// What a look has found, for all who asked.
struct StoreReads::Answered {
  absl::StatusOr<ConsulFound> found;
  Asking left;  // who is not told yet
  std::optional<HttpResponse> rendered;
};

class StoreReads::Held final : public BlockingQuery {
 public:
  Held(std::shared_ptr<StoreReads> reads, std::shared_ptr<Read> read)
      : BlockingQuery(reads->blocking_), reads_(std::move(reads)), read_(std::move(read)) {}

  const std::shared_ptr<Read>& read() const { return read_; }
  using BlockingQuery::caller;

  bool IsAnsweredBy(const absl::StatusOr<ConsulFound>& found) const {
    const Revision seen(read_->query.index);
    return is_waiting() && (!found.ok() || found->IndexAfter(seen) > seen || other_key_has_changed_);
  }

  void OnFound(Answered& answered) {
    looking_ = false;
    if (!is_waiting()) return;
    const absl::StatusOr<ConsulFound>& found = answered.found;
    if (!IsAnsweredBy(found)) {
      if (found->any_key_index && pause_ == nullptr) WaitForOtherKeys();
      if (std::exchange(again_, false)) Look();
      return;
    }
    HttpReply reply = TakeReply();
    for (const storage::Need& need : read_->needs()) {
      const absl::Status allowed = reads_->options_.kernel->Check(reply.caller(), need);
      if (!allowed.ok()) return reply(ConsulError(allowed));
    }
    if (!answered.rendered) {
      answered.rendered = Render(*read_, found);
      if (found.ok()) answered.found->rows = {};
    }
    const bool is_last = answered.left.empty();
    reply(reads_->Complete(*read_, is_last ? *std::move(answered.rendered) : *answered.rendered, found));
  }

 private:
  void Watch() override {
    // Before the first look, so that no change is missed.
    wait_ = reads_->waits_.Add(read_->scopes, WhileWaiting([this] { Look(); }));
    if (!read_->query.stale) RequireQuorum();
    Look();
  }

  void Answer(HttpReply reply) override { reads_->Answer(read_, std::move(reply)); }
  void Refuse(const absl::Status& status, HttpReply reply) override {
    reply(reads_->Complete(*read_, ConsulError(status), status));
  }

  void WaitForOtherKeys() {
    pause_ = reads_->options_.kernel->loop().After(
        kLeastWaitForOtherKeys, WhileWaiting([this] {
          other_keys_ = reads_->waits_.Add({storage::ScanScope{}}, WhileWaiting([this] { OnOtherKey(); }));
          OnOtherKey();
        }));
  }

  void OnOtherKey() {
    if (reads_->keys_changed_ <= Revision(read_->query.index)) return;
    other_keys_.reset();
    other_key_has_changed_ = true;
    Look();
  }

  void Look() {
    again_ = looking_;
    if (!std::exchange(looking_, true)) reads_->Ask(std::static_pointer_cast<Held>(shared_from_this()));
  }

  const std::shared_ptr<StoreReads> reads_;
  const std::shared_ptr<Read> read_;
  std::unique_ptr<ScopeWaits::Wait> wait_;
  // For a missing key or prefix: first the pause, then the wait for any key.
  std::unique_ptr<Timer> pause_;
  std::unique_ptr<ScopeWaits::Wait> other_keys_;
  bool looking_ = false;
  bool again_ = false;  // something changed meanwhile
  bool other_key_has_changed_ = false;
};

StoreReads::StoreReads(const ConsulStoreOptions& options)
    : options_(options),
      waits_(options.kernel->loop()),
      answers_(kKeyAnswerBytesKept),
      blocking_(std::make_shared<BlockingQueries>(
          BlockingQueries{options.kernel->loop(), *options.registry,
                          [kernel = options.kernel] { return kernel->store_status().revision(); },
                          std::bind_front(&Kernel::StateAgeBound, options.kernel), options.max_blocking})) {
  options_.kernel->AddSystemListener(options_.listener, this);
}

StoreReads::~StoreReads() { options_.kernel->RemoveSystemListener(this); }

void StoreReads::OnApplied(std::span<const storage::RevisionEvents> events) {
  const auto latest =
      std::find_if(events.rbegin(), events.rend(), [](const storage::RevisionEvents& applied) {
        return applied.HasTail(storage::Space::kEtcd) ||
               std::any_of(applied.events.begin(), applied.events.end(),
                           [](const storage::Event& event) { return event.space == storage::Space::kEtcd; });
      });
  if (latest != events.rend()) keys_changed_ = latest->revision;
  waits_.OnApplied(events);
}

void StoreReads::OnStateReplaced() {
  ++replaced_states_;
  keys_changed_ = options_.kernel->store_status().revision();
  waits_.WakeAll();
}

void StoreReads::Serve(const HttpRequest& request, Scopes scopes, RenderRows render, HttpReply reply) {
  auto read = std::make_shared<Read>();
  if (auto refused = ParseConsulQuery(request, options_.datacenter, *options_.random, &read->query)) {
    return reply(*std::move(refused));
  }
  if (!read->query.filter.empty()) {
    return reply(HttpResponse::Text(400, "?filter is not served for keys and sessions: leave it out\n"));
  }
  if (const std::string* meta = request.Query("node-meta"); meta != nullptr && !meta->empty()) {
    return reply(HttpResponse::Text(400, "?node-meta is not served: leave it out\n"));
  }
  read->request = request;
  read->scopes = std::move(scopes);
  read->render = std::move(render);
  read->question = QuestionOf(request, read->scopes);
  if (read->query.index == 0) return Answer(read, std::move(reply));
  Hold(std::move(read), std::move(reply));
}

void StoreReads::Answer(const std::shared_ptr<Read>& read, HttpReply reply) {
  Look(
      reply.caller(), read,
      [self = shared_from_this(), read, reply = std::move(reply)](absl::StatusOr<ConsulFound> found) mutable {
        if (!self->NeedsWorker(found)) return reply(self->Complete(*read, Render(*read, found), found));
        const Caller caller = reply.WaitingCaller();
        const auto kept = std::make_shared<ConsulFound>(*std::move(found));
        self->RenderOnWorker(caller, read, *kept,
                             [self, read, kept, reply = std::move(reply)](HttpResponse rendered) mutable {
                               reply(self->Complete(*read, std::move(rendered), *kept));
                             });
      });
}

void StoreReads::Hold(std::shared_ptr<Read> read, HttpReply reply) {
  std::vector<storage::OwnedNeed> needs;
  for (const storage::Need& need : read->needs()) needs.emplace_back(need);
  options_.kernel->Authorize(reply.caller(), std::move(needs),
                             [self = shared_from_this(), read = std::move(read),
                              reply = std::move(reply)](const absl::Status& status) mutable {
                               if (!status.ok()) return reply(ConsulError(status));
                               std::make_shared<Held>(self, read)->Start(read->query, std::move(reply));
                             });
}

void StoreReads::Ask(const std::shared_ptr<Held>& held) {
  const auto [asking, is_first] = asking_.try_emplace(held->read()->question);
  asking->second.push_back(held);
  if (is_first) PostLook(held->read());
}

void StoreReads::PostLook(const std::shared_ptr<Read>& read) {
  // By then all who were woken with the first have asked.
  options_.kernel->loop().Post([weak = weak_from_this(), read] {
    if (const auto self = weak.lock()) self->LookForAll(read);
  });
}

void StoreReads::LookForAll(const std::shared_ptr<Read>& read) {
  // Who asks from now on may have to see what this look misses.
  Asking asking = std::exchange(asking_.at(read->question), {});
  Look(options_.listener, read,
       [self = shared_from_this(), read,
        asking = std::move(asking)](absl::StatusOr<ConsulFound> found) mutable {
         self->TellSome(
             std::make_shared<Answered>(Answered{std::move(found), std::move(asking), std::nullopt}));
         const auto next = self->asking_.find(read->question);
         if (!next->second.empty()) return self->PostLook(read);
         self->asking_.erase(next);
       });
}

void StoreReads::TellSome(const std::shared_ptr<Answered>& answered) {
  Loop& loop = options_.kernel->loop();
  const absl::Duration end = loop.Now() + kTellSlice;
  while (!answered->left.empty()) {
    const std::shared_ptr<Held> held = answered->left.back().lock();
    if (held != nullptr && !answered->rendered && NeedsWorker(answered->found) &&
        held->IsAnsweredBy(answered->found)) {
      return RenderOnWorker(held->caller(), held->read(), *answered->found,
                            [self = shared_from_this(), answered](HttpResponse rendered) {
                              answered->rendered = std::move(rendered);
                              self->TellSome(answered);
                            });
    }
    answered->left.pop_back();
    if (held != nullptr) held->OnFound(*answered);
    if (loop.Now() < end) continue;
    return loop.Post([weak = weak_from_this(), answered] {
      if (const auto self = weak.lock()) self->TellSome(answered);
    });
  }
}

void StoreReads::Look(const Caller& caller, const std::shared_ptr<Read>& read, Done done) {
  if (read->query.stale) return Find(caller, read->scopes, /*stale=*/true, std::move(done));
  // A holder repeats a failed read a few times before it gives up the lock, so each one must fail quickly.
  const Kernel& kernel = *options_.kernel;
  if ((options_.leader_is_lost() || kernel.IsLeftBehind()) && kernel.StateAgeBound() >= kConsulMaxAge)
    return done(LostQuorumError());
  // The read's own time limit grows with the election timeout.
  struct Race {
    void Finish(absl::StatusOr<ConsulFound> found) {
      quorum.reset();
      if (done != nullptr) std::exchange(done, nullptr)(std::move(found));
    }
    Done done;
    std::optional<QuorumWatch> quorum;
  };
  const auto race = std::make_shared<Race>();
  race->done = std::move(done);
  race->quorum.emplace(options_.kernel->loop(), std::bind_front(&Kernel::StateAgeBound, options_.kernel),
                       [weak = std::weak_ptr(race)] {
                         if (const auto lost = weak.lock()) lost->Finish(LostQuorumError());
                       });
  Find(caller, read->scopes, /*stale=*/false, std::bind_front(&Race::Finish, race));
}

void StoreReads::Find(const Caller& caller, Scopes scopes, bool stale, Done done) {
  cairn::v1::ReadOptions options;
  options.set_stale(stale);
  options_.registry->Barrier(
      caller, options,
      [caller, self = shared_from_this(), scopes = std::move(scopes),
       done = std::move(done)](absl::StatusOr<cairn::v1::RegistryHeader> header) mutable {
        if (!header.ok()) return done(header.status());
        self->Scan(caller, std::move(scopes), header->age_ms(), std::move(done));
      });
}

void StoreReads::Scan(const Caller& caller, Scopes scopes, int64_t age_ms, Done done) {
  struct Progress {
    ConsulFound found;
    bool too_large = false;
  };
  ++scans_;
  const auto progress = std::make_shared<Progress>();
  progress->found.age_ms = age_ms;
  progress->found.replaced_states = replaced_states_;
  progress->found.revision = options_.kernel->store_status().revision();
  if (keys_changed_ == Revision()) keys_changed_ = progress->found.revision;
  // Taken before the scan: a later value could hide a key that is created meanwhile.
  const Revision any_key = keys_changed_;
  const Revision compacted = options_.kernel->store_status().compact_revision();
  const storage::Space asked = scopes.front().space;
  const bool one = scopes.front().single;
  const size_t max_bytes = options_.max_answer_bytes;
  options_.kernel->Scan(
      caller, std::move(scopes),
      [progress, max_bytes](storage::Space space, std::string_view key, const storage::TableValue& value) {
        progress->found.index = std::max(progress->found.index, value.mod_revision);
        if (value.version == 0) return true;
        progress->found.bytes += key.size() + (value.bytes == nullptr ? 0 : value.bytes->size());
        progress->too_large = progress->found.bytes > max_bytes;
        progress->found.rows.push_back({space, std::string(key), value});
        return !progress->too_large;
      },
      [progress, compacted, any_key, asked, one, max_bytes,
       done = std::move(done)](storage::Result&& result) mutable {
        if (result.error != ClientError::kOk) return done(ConsulStatusOf(result.error));
        ConsulFound& found = progress->found;
        if (progress->too_large) {
          return done(absl::InvalidArgumentError(absl::StrCat(
              "the answer has more than ", max_bytes, " bytes: ask with a longer prefix, or for ?keys")));
        }
        const bool exact = one && !found.rows.empty() && found.rows.front().space == asked;
        found.compacted = compacted;
        if (!exact) found.index = std::max(found.index, compacted);
        if (asked == storage::Space::kEtcd && found.rows.empty()) found.any_key_index = any_key;
        done(std::move(found));
      });
}

bool StoreReads::NeedsWorker(const absl::StatusOr<ConsulFound>& found) const {
  return options_.worker != nullptr && found.ok() &&
         (found->rows.size() > kRowsOnLoop || found->bytes > kRowBytesOnLoop);
}

void StoreReads::RenderOnWorker(const Caller& caller, std::shared_ptr<Read> read, ConsulFound& found,
                                absl::AnyInvocable<void(HttpResponse)> done) {
  // Any change of the rows raises the index. A compaction during the scan can hide a deletion, but not from
  // the count.
  AnswerKey key{read->question,
                absl::StrCat(found.replaced_states, " ", found.index.value(), " ", found.rows.size())};
  const size_t bytes = found.bytes + found.rows.size() * sizeof(ConsulRow);
  // `tell` keeps the read, so the loop destroys it.
  auto write = [asked = read.get(), rows = std::exchange(found.rows, {})] {
    return asked->render(asked->request, rows);
  };
  SharedAnswers<HttpResponse>::Done tell = [read = std::move(read),
                                            done = std::move(done)](const auto& answer) mutable {
    done(answer.ok() ? **answer : ConsulError(answer.status()));
  };
  if (auto known = answers_.Find(key)) return tell(std::move(known));
  if (answers_.Join(key, caller, tell)) return;
  answers_.WriteOnWorker(*options_.worker,
                         {.key = std::move(key), .caller = caller, .bytes = bytes, .write = std::move(write)},
                         std::move(tell));
}

HttpResponse StoreReads::Render(const Read& read, const absl::StatusOr<ConsulFound>& found) {
  return found.ok() ? read.render(read.request, found->rows) : ConsulError(found.status());
}

HttpResponse StoreReads::Complete(const Read& read, HttpResponse rendered,
                                  const absl::StatusOr<ConsulFound>& found) const {
  Revision index = found.ok() ? found->IndexAfter(Revision(read.query.index)) : Revision(1);
  if (found.ok() && found->any_key_index)
    index =
        IndexNotBelow(Revision(read.query.index), std::max(index, *found->any_key_index), found->revision);
  AddConsulHeaders(index, static_cast<bool>(options_.kernel->leader()), found.ok() ? found->age_ms : 0,
                   &rendered);
  return rendered;
}

}  // namespace cairn::server
