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

// What one answer may show.
constexpr size_t kMaxNodes = 10'000;
constexpr size_t kMaxBytes = 8 << 20;
constexpr int64_t kNodesARead = 64;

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

// Owned by the calls that it waits for.
class NodeRead : public std::enable_shared_from_this<NodeRead> {
 public:
  NodeRead(Kernel& kernel, const Caller& caller, const std::string& path, bool recursive,
           absl::AnyInvocable<void(V2ReadResult)> done)
      : kernel_(kernel), caller_(caller), path_(path), recursive_(recursive), done_(std::move(done)) {}

  // Most reads are of a key without a lease, which has no TTL and so needs no other record.
  void Start() {
    if (path_ == "/") return ReadWithRecords();
    answer_.revision = kernel_.store_status().revision().value();
    kernel_.Range(caller_, LocalRange(path_, answer_.revision),
                  [self = shared_from_this()](const storage::Result& result) {
                    self->file_ = ParseRange(result);
                    const auto& found = self->file_.kvs();
                    !found.empty() && found[0].lease() == 0 ? self->AnswerWithFile()
                                                            : self->ReadWithRecords();
                  });
  }

 private:
  // Both reads start in one turn, and so see one revision.
  void ReadWithRecords() {
    answer_.revision = kernel_.store_status().revision().value();
    ++end_.back();
    constexpr auto kSystem = storage::Space::kSystem;
    const auto self = shared_from_this();
    kernel_.Scan(
        caller_,
        {{kSystem, storage::V2DirectoryKey(path_), true},
         {kSystem, storage::V2TtlKey(path_), true},
         {kSystem, storage::V2DirectoryKey(next_)},
         {kSystem, storage::V2TtlKey(next_)}},
        [this](storage::Space, std::string_view key, const storage::TableValue& value) {
          if (value.version != 0) OnRecord(key, value);
          return tree_.nodes() <= kMaxNodes;
        },
        [self](const storage::Result& result) { self->OnStarted(result.error); });
    kernel_.Range(caller_, LocalRange(path_, answer_.revision), [self](const storage::Result& result) {
      self->file_ = ParseRange(result);
      self->OnStarted(result.error);
    });
  }

  void OnRecord(std::string_view key, const storage::TableValue& value) {
    const bool is_mark = key.starts_with(storage::V2DirectoryKey(""));
    const std::string_view path = key.substr(storage::V2DirectoryKey("").size());
    if (path == path_) {
      (is_mark ? mark_ : ttl_) = value;
    } else {
      is_mark ? tree_.AddMark(path, value) : tree_.AddTtl(path, value);
    }
  }

  void OnStarted(ClientError error) {
    if (error != ClientError::kOk) answer_.error = error;
    if (++started_ < 2) return;
    if (answer_.error != ClientError::kOk) return done_(std::move(answer_));
    path_ == "/" || file_.kvs().empty() ? ReadKeys() : AnswerWithFile();
  }

  void AnswerWithFile() {
    const std::optional<internal::V2Mark> ttl = ttl_ ? std::optional(ParseV2Mark(*ttl_)) : std::nullopt;
    internal::V2Node node;
    FillNodeOfKey(file_.kvs(0), ttl ? &*ttl : nullptr, &node);
    answer_.text = V2ChangeText("get", &node, nullptr);
    done_(std::move(answer_));
  }

  bool RefuseTooLarge() {
    if (std::max(tree_.nodes(), names_) <= kMaxNodes && bytes_ <= kMaxBytes) return false;
    answer_.refused = {storage::kV2InvalidField,
                       absl::StrCat(path_, " has more than ", kMaxNodes, " nodes or ", kMaxBytes >> 20,
                                    " MiB: ask for its parts, or use the v3 API, which has pages")};
    done_(std::move(answer_));
    return true;
  }

  void ReadKeys() {
    if (RefuseTooLarge()) return;
    etcdserverpb::RangeRequest request = LocalRange(next_, answer_.revision);
    request.set_range_end(end_);
    request.set_limit(kNodesARead);
    kernel_.Range(caller_, std::move(request),
                  [self = shared_from_this()](const storage::Result& result) { self->OnKeys(result); });
  }

  void OnKeys(const storage::Result& result) {
    answer_.error = result.error;
    if (result.error != ClientError::kOk) return done_(std::move(answer_));
    etcdserverpb::RangeResponse& response = page_;
    CAIRN_CHECK(response.ParseFromString(result.body)) << "a range is answered with a RangeResponse";
    const size_t below = storage::BelowV2Path(path_).size();
    for (const mvccpb::KeyValue& kv : response.kvs()) {
      if (kv.key() < next_) continue;  // in a directory that is known
      tree_.AddKey(kv);
      ++names_;
      const size_t slash = kv.key().find('/', below);
      // What is no v2 path shows no directory: that may be for the next key in it to do.
      if (recursive_ || slash == std::string::npos || !storage::IsV2Path(kv.key())) {
        bytes_ += kv.key().size() + kv.value().size();
        next_.assign(kv.key()).push_back('\0');
      } else {
        next_ = kv.key().substr(0, slash) + static_cast<char>('/' + 1);  // behind all in that directory
      }
    }
    if (RefuseTooLarge()) return;
    // Not from here: where values are in memory that would be one stack for all pages.
    if (response.more()) return kernel_.loop().Post([self = shared_from_this()] { self->ReadKeys(); });
    if (tree_.found() || mark_ || path_ == "/") {
      internal::V2Node base;
      base.set_path(path_);
      base.set_dir(true);
      JsonWriter json;
      json.BeginObject().Name("action").String("get").Name("node");
      tree_.Write(mark_ ? NodeOfMark(path_, *mark_) : base, json);
      answer_.text = json.EndObject().Take("\n");
    } else {
      answer_.refused = {storage::kV2KeyNotFound, path_};
    }
    done_(std::move(answer_));
  }

  Kernel& kernel_;
  const Caller caller_;
  const std::string path_;
  const bool recursive_;
  absl::AnyInvocable<void(V2ReadResult)> done_;
  V2ReadResult answer_;
  int started_ = 0;
  etcdserverpb::RangeResponse file_;
  etcdserverpb::RangeResponse page_;  // kept for its memory
  std::optional<storage::TableValue> mark_, ttl_;
  V2Tree tree_{path_, recursive_, WallMs()};
  std::string next_ = storage::BelowV2Path(path_);
  std::string end_ = next_;
  size_t names_ = 0;  // that were read, hidden ones too; without `recursive` a directory is one
  size_t bytes_ = 0;
};

}  // namespace

std::vector<storage::OwnedNeed> V2ReadNeeds(std::string_view path) {
  std::vector<storage::OwnedNeed> needs;
  storage::NeedsOf(storage::V2PathUse{path, /*writes=*/false},
                   [&needs](const storage::Need& need) { needs.emplace_back(need); });
  return needs;
}

void ReadV2Node(Kernel& kernel, const Caller& caller, const std::string& path, bool recursive,
                absl::AnyInvocable<void(V2ReadResult)> done) {
  std::make_shared<NodeRead>(kernel, caller, path, recursive, std::move(done))->Start();
}

}  // namespace cairn::server
