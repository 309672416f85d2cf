#include "server/api/v2keys/v2_reader.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "proto/etcd/rpc.pb.h"
#include "server/api/v2keys/v2_tree.h"
#include "server/loop/ports.h"
#include "storage/tables/v2keys/v2_record.h"
#include "storage/tables/v2keys/v2_rules.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kSlice = absl::Milliseconds(2);
constexpr int64_t kKeysARead = 64;

etcdserverpb::RangeResponse ParseRange(const storage::Result& result) {
  etcdserverpb::RangeResponse response;
  CAIRN_CHECK(response.ParseFromString(result.body)) << "a range is answered with a RangeResponse";
  return response;
}

// A read of this member's state as of `revision`.
etcdserverpb::RangeRequest LocalRange(std::string key, int64_t revision) {
  etcdserverpb::RangeRequest request;
  request.set_key(std::move(key));
  request.set_serializable(true);
  request.set_revision(revision);
  return request;
}

}  // namespace

struct V2Reader::Job {
  Job(const Caller& caller, const std::string& path, bool recursive)
      : caller(caller), path(path), recursive(recursive), tree(path, recursive) {}

  const Caller caller;
  const std::string path;
  const bool recursive;
  int64_t revision = 0;
  std::optional<storage::TableValue> mark;
  std::optional<storage::TableValue> ttl;
  V2Tree tree;
  // Of the marks and the times to live below the path. They keep the revision from being compacted away in
  // the index while they live.
  std::unique_ptr<storage::ReadRun> scans[2];
  size_t scan = 0;
  std::string next;
  std::string end;
  size_t names = 0;  // that were read, hidden ones too; without `recursive` a directory is one
  size_t bytes = 0;
  Done done;  // null once it was answered
  std::list<std::shared_ptr<Job>>::iterator place;
};

V2Reader::~V2Reader() { LetGo(); }

void V2Reader::LetGo() {
  while (!jobs_.empty()) {
    const JobPtr job = jobs_.front();
    Fail(job, ClientError::kTimeoutWaitApplied);
  }
}

void V2Reader::Read(const Caller& caller, const std::string& path, bool recursive, Done done) {
  const auto job = std::make_shared<Job>(caller, path, recursive);
  job->place = jobs_.insert(jobs_.end(), job);
  job->done = std::move(done);
  // All of it is begun in one turn, and so is of one revision.
  job->revision = kernel_.store_status().revision().value();
  job->next = storage::BelowV2Path(path);
  job->end = job->next;
  ++job->end.back();
  auto mark = kernel_.FindSystem(caller, storage::V2DirectoryKey(path));
  auto ttl = kernel_.FindSystem(caller, storage::V2TtlKey(path));
  if (!mark.ok() || !ttl.ok()) return Fail(job, ClientError::kCorrupt);
  job->mark = *std::move(mark);
  job->ttl = *std::move(ttl);
  V2Tree* tree = &job->tree;  // the run is the job's, as is the tree
  job->scans[0] =
      kernel_.StartSystemScan(caller, storage::V2DirectoryKey(job->next),
                              [tree](std::string_view key, const storage::TableValue& value) {
                                tree->AddMark(key.substr(storage::V2DirectoryKey("").size()), value);
                              });
  job->scans[1] = kernel_.StartSystemScan(caller, storage::V2TtlKey(job->next),
                                          [tree](std::string_view key, const storage::TableValue& value) {
                                            tree->AddTtl(key.substr(storage::V2TtlKey("").size()), value);
                                          });
  if (path == "/") return ScanMarks(job);
  kernel_.Range(caller, LocalRange(path, job->revision),
                [this, weak = std::weak_ptr<Job>(job)](storage::Result&& result) {
                  if (const JobPtr still = weak.lock()) OnKey(still, std::move(result));
                });
}

void V2Reader::OnKey(const JobPtr& job, storage::Result&& result) {
  if (!job->done) return;
  if (result.error != ClientError::kOk) return Fail(job, result.error);
  const etcdserverpb::RangeResponse found = ParseRange(result);
  if (found.kvs().empty()) return ScanMarks(job);
  const std::optional<internal::V2Mark> ttl = job->ttl ? std::optional(ParseV2Mark(*job->ttl)) : std::nullopt;
  V2ReadResult answer;
  answer.revision = job->revision;
  answer.node = V2NodeJson(NodeOfKey(found.kvs(0), ttl ? &*ttl : nullptr), WallMs());
  Finish(job, std::move(answer));
}

void V2Reader::ScanMarks(const JobPtr& job) {
  if (!job->done) return;
  const auto go_on = [this, weak = std::weak_ptr<Job>(job)] {
    if (const JobPtr still = weak.lock()) ScanMarks(still);
  };
  while (job->scan < 2) {
    const storage::ReadRun::Step step = job->scans[job->scan]->Resume(kSlice, go_on);
    if (RefuseTooLarge(job)) return;
    switch (step) {
      case storage::ReadRun::Step::kWait:
        return;
      case storage::ReadRun::Step::kYield:
        return kernel_.loop().Post(go_on);
      case storage::ReadRun::Step::kDone:
        if (const ClientError error = job->scans[job->scan]->TakeResult().error; error != ClientError::kOk) {
          return Fail(job, error);
        }
        ++job->scan;
    }
  }
  ReadKeys(job);
}

bool V2Reader::RefuseTooLarge(const JobPtr& job) {
  if (std::max(job->tree.nodes(), job->names) <= kMaxNodes && job->bytes <= kMaxBytes) return false;
  Refuse(job, storage::kV2InvalidField,
         absl::StrCat(job->path, " has more than ", kMaxNodes, " nodes or ", kMaxBytes >> 20,
                      " MiB: ask for its parts, or use the v3 API, which has pages"));
  return true;
}

void V2Reader::ReadKeys(const JobPtr& job) {
  if (RefuseTooLarge(job)) return;
  etcdserverpb::RangeRequest request = LocalRange(job->next, job->revision);
  request.set_range_end(job->end);
  request.set_limit(kKeysARead);
  kernel_.Range(job->caller, std::move(request),
                [this, weak = std::weak_ptr<Job>(job)](storage::Result&& result) {
                  if (const JobPtr still = weak.lock()) OnKeys(still, std::move(result));
                });
}

void V2Reader::OnKeys(const JobPtr& job, storage::Result&& result) {
  if (!job->done) return;
  if (result.error != ClientError::kOk) return Fail(job, result.error);
  const etcdserverpb::RangeResponse response = ParseRange(result);
  const size_t below = storage::BelowV2Path(job->path).size();
  for (const mvccpb::KeyValue& kv : response.kvs()) {
    if (kv.key() < job->next) continue;  // in a directory that is known
    job->tree.AddKey(kv);
    ++job->names;
    const size_t slash = kv.key().find('/', below);
    // What is no v2 path shows no directory: that may be for the next key in it to do.
    if (job->recursive || slash == std::string::npos || !storage::IsV2Path(kv.key())) {
      job->bytes += kv.key().size() + kv.value().size();
      job->next = kv.key() + '\0';
    } else {
      job->next = kv.key().substr(0, slash) + static_cast<char>('/' + 1);  // behind all in that directory
    }
  }
  if (RefuseTooLarge(job)) return;
  if (response.more()) {
    // Not from here: where values are in memory that would be one stack for all pages.
    return kernel_.loop().Post([this, weak = std::weak_ptr<Job>(job)] {
      if (const JobPtr still = weak.lock()) ReadKeys(still);
    });
  }
  if (!job->tree.found() && !job->mark && job->path != "/") {
    return Refuse(job, storage::kV2KeyNotFound, job->path);
  }
  internal::V2Node base;
  base.set_path(job->path);
  base.set_dir(true);
  if (job->mark) base = NodeOfMark(job->path, *job->mark);
  V2ReadResult answer;
  answer.revision = job->revision;
  answer.node = job->tree.ToJson(base, WallMs());
  Finish(job, std::move(answer));
}

void V2Reader::Finish(const JobPtr& job, V2ReadResult result) {
  for (auto& scan : job->scans) scan.reset();
  jobs_.erase(job->place);
  Done done = std::exchange(job->done, nullptr);
  done(std::move(result));
}

void V2Reader::Refuse(const JobPtr& job, int code, std::string cause) {
  V2ReadResult result;
  result.revision = job->revision;
  result.refused = {code, std::move(cause)};
  Finish(job, std::move(result));
}

void V2Reader::Fail(const JobPtr& job, ClientError error) {
  V2ReadResult result;
  result.error = error;
  Finish(job, std::move(result));
}

}  // namespace cairn::server
