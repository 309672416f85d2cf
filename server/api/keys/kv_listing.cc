#include "server/api/keys/kv_listing.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "common/check.h"
#include "server/api/keys/kv_json.h"

namespace cairn::server {
namespace {

constexpr size_t kMaxPageBytes = 4 << 20;
constexpr int64_t kKeysARead = 32;  // what a read may bring beyond kMaxPageBytes
constexpr int64_t kNamesARead = 10'000;

class Listing final : public std::enable_shared_from_this<Listing> {
 public:
  Listing(Kernel& kernel, KvRead read, HttpReply reply)
      : kernel_(kernel),
        read_(std::move(read)),
        names_(read_.kind == KvRead::Kind::kKeys),
        reply_(std::move(reply)) {
    next_ = read_.from.empty() ? read_.range.key : read_.from;
  }

  // The count of all first: it belongs to the whole prefix, whatever the page.
  void Start() {
    etcdserverpb::RangeRequest request;
    request.set_key(read_.range.key);
    request.set_range_end(read_.range.range_end);
    request.set_count_only(true);
    request.set_serializable(read_.stale);
    request.set_revision(read_.revision);
    kernel_.Range(reply_.caller(), std::move(request), [self = shared_from_this()](storage::Result&& result) {
      if (result.error != ClientError::kOk) return self->reply_(AnswerOfError(result.error));
      etcdserverpb::RangeResponse response;
      CAIRN_CHECK(response.ParseFromString(result.body)) << "a range is answered with a RangeResponse";
      if (self->read_.revision == 0) self->read_.revision = result.revision.value();
      self->json_.BeginObject().Name("revision").QuotedNumber(self->read_.revision);
      self->json_.Name("count")
          .QuotedNumber(response.count())
          .Name(self->names_ ? "keys" : "kvs")
          .BeginList();
      self->ReadSome();
    });
  }

 private:
  void ReadSome() {
    etcdserverpb::RangeRequest request;
    request.set_key(next_);
    request.set_range_end(read_.range.range_end);
    request.set_keys_only(names_);
    request.set_limit(std::min(read_.limit - listed_ + 1, names_ ? kNamesARead : kKeysARead));
    request.set_serializable(true);  // this member has that revision
    request.set_revision(read_.revision);
    kernel_.Range(reply_.caller(), std::move(request), [self = shared_from_this()](storage::Result&& result) {
      if (result.error != ClientError::kOk) return self->reply_(AnswerOfError(result.error));
      etcdserverpb::RangeResponse response;
      CAIRN_CHECK(response.ParseFromString(result.body)) << "a range is answered with a RangeResponse";
      self->Take(response);
    });
  }

  void Take(const etcdserverpb::RangeResponse& response) {
    for (const mvccpb::KeyValue& kv : response.kvs()) {
      if (listed_ == read_.limit || bytes_ >= kMaxPageBytes) {
        next_page_ = kv.key();
        return Answer();
      }
      names_ ? WriteKvBytes(kv.key(), json_) : WriteKeyValue(kv, json_);
      bytes_ += kv.key().size() + kv.value().size();
      next_ = kv.key() + '\0';
      ++listed_;
    }
    if (!response.more()) return Answer();
    ReadSome();
  }

  void Answer() {
    json_.EndList();
    if (!next_page_.empty()) WriteKvBytes(next_page_, json_.Name("next"));
    HttpResponse response = HttpResponse::Text(200, json_.EndObject().Take("\n"));
    response.content_type = "application/json";
    response.headers.emplace_back("x-cairn-revision", std::to_string(read_.revision));
    reply_(std::move(response));
  }

  Kernel& kernel_;
  KvRead read_;
  const bool names_;
  HttpReply reply_;
  std::string next_;       // to be read
  std::string next_page_;  // the first key that is left to the next page
  JsonWriter json_;
  int64_t listed_ = 0;
  size_t bytes_ = 0;
};

}  // namespace

void ServeKvListing(Kernel& kernel, KvRead read, HttpReply reply) {
  std::make_shared<Listing>(kernel, std::move(read), std::move(reply))->Start();
}

}  // namespace cairn::server
