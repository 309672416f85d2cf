// Unary calls in a closed loop.
#include <algorithm>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "benchmarks/load/closed_loop.h"
#include "benchmarks/load/workload.h"
#include "proto/etcd/rpc.pb.h"

namespace cairn::load {
namespace {

constexpr std::string_view kRange = "/etcdserverpb.KV/Range";
constexpr std::string_view kPut = "/etcdserverpb.KV/Put";
constexpr std::string_view kTxn = "/etcdserverpb.KV/Txn";
constexpr std::string_view kLeaseGrant = "/etcdserverpb.Lease/LeaseGrant";
constexpr uint64_t kFillAtOnce = 64;  // puts in one transaction
constexpr int64_t kPage = 500;

class Keys {
 public:
  explicit Keys(const Options& options)
      : count_(options.keys), bytes_(options.key_bytes), random_(options.seed) {}
  uint64_t Any() { return random_() % count_; }
  std::string Name(uint64_t i) const {
    return absl::StrFormat("key/%0*d", static_cast<int>(bytes_) - 4, static_cast<int64_t>(i));
  }
  std::string Value(size_t bytes) {
    std::string value(bytes, '\0');
    for (char& c : value) c = static_cast<char>(random_());
    return value;
  }

 private:
  const uint64_t count_;
  const size_t bytes_;
  std::mt19937_64 random_;
};

class Put final : public Operation {
 public:
  explicit Put(const Options& options) : keys_(options) {
    request_.set_value(keys_.Value(options.value_bytes));
  }
  std::string_view path() const override { return kPut; }
  bool Next(size_t, std::string* message) override {
    request_.set_key(keys_.Name(keys_.Any()));
    return request_.SerializeToString(message);
  }
  bool Check(size_t, std::string_view reply) override { return !reply.empty(); }

 private:
  Keys keys_;
  etcdserverpb::PutRequest request_;
};

// Of keys that a fill has put.
class Get final : public Operation {
 public:
  Get(const Options& options, bool serializable) : keys_(options) { request_.set_serializable(serializable); }
  std::string_view path() const override { return kRange; }
  bool Next(size_t, std::string* message) override {
    request_.set_key(keys_.Name(keys_.Any()));
    return request_.SerializeToString(message);
  }
  bool Check(size_t, std::string_view reply) override { return reply.size() > 64; }  // has a value

 private:
  Keys keys_;
  etcdserverpb::RangeRequest request_;
};

// All keys: how many, or how many and the first page.
class WholeRange final : public Operation {
 public:
  WholeRange(const Options& options, bool count_only) : keys_(options.keys) {
    request_.set_key(std::string("\0", 1));
    request_.set_range_end(std::string("\0", 1));
    request_.set_count_only(count_only);
    if (!count_only) request_.set_limit(kPage);
  }
  std::string_view path() const override { return kRange; }
  bool Next(size_t, std::string* message) override { return request_.SerializeToString(message); }
  bool Check(size_t, std::string_view reply) override {
    etcdserverpb::RangeResponse range;
    const uint64_t page = request_.count_only() ? 0 : std::min<uint64_t>(keys_, static_cast<uint64_t>(kPage));
    return range.ParseFromArray(reply.data(), static_cast<int>(reply.size())) &&
           range.count() >= static_cast<int64_t>(keys_) && static_cast<uint64_t>(range.kvs_size()) == page;
  }

 private:
  const uint64_t keys_;
  etcdserverpb::RangeRequest request_;
};

// All keys with their values. Parsing the answers would slow the load generator down.
class ListAll final : public Operation {
 public:
  explicit ListAll(const Options& options) : least_bytes_(options.keys * options.key_bytes) {
    request_.set_key("key/");
    request_.set_range_end("key0");
  }
  std::string_view path() const override { return kRange; }
  bool Next(size_t, std::string* message) override { return request_.SerializeToString(message); }
  bool Check(size_t, std::string_view reply) override { return reply.size() > least_bytes_; }

 private:
  const size_t least_bytes_;
  etcdserverpb::RangeRequest request_;
};

// kPage consecutive keys, from a random key on.
class BoundedRange final : public Operation {
 public:
  explicit BoundedRange(const Options& options)
      : keys_(options), starts_(std::max<uint64_t>(options.keys, kPage) - kPage + 1) {}
  std::string_view path() const override { return kRange; }
  bool Next(size_t, std::string* message) override {
    const uint64_t first = keys_.Any() % starts_;
    request_.set_key(keys_.Name(first));
    request_.set_range_end(keys_.Name(first + kPage));
    return request_.SerializeToString(message);
  }
  bool Check(size_t, std::string_view reply) override {
    return response_.ParseFromArray(reply.data(), static_cast<int>(reply.size())) &&
           response_.kvs_size() == kPage;
  }

 private:
  Keys keys_;
  const uint64_t starts_;
  etcdserverpb::RangeRequest request_;
  etcdserverpb::RangeResponse response_;
};

// Puts every key once.
class Fill final : public Operation {
 public:
  explicit Fill(const Options& options) : keys_(options), end_(options.keys) {
    for (uint64_t i = 0; i < kFillAtOnce; ++i)
      request_.add_success()->mutable_request_put()->set_value(keys_.Value(options.value_bytes));
  }
  std::string_view path() const override { return kTxn; }
  bool Next(size_t, std::string* message) override {
    if (next_ >= end_) return false;
    for (etcdserverpb::RequestOp& op : *request_.mutable_success()) {
      // The last transaction puts its last key more than once, which a transaction may not: so it is cut.
      if (next_ >= end_) break;
      op.mutable_request_put()->set_key(keys_.Name(next_++));
    }
    const auto cut = static_cast<int>((next_ - 1) % kFillAtOnce) + 1;
    if (cut < request_.success_size())
      request_.mutable_success()->DeleteSubrange(cut, request_.success_size() - cut);
    return request_.SerializeToString(message);
  }
  bool Check(size_t, std::string_view reply) override { return !reply.empty(); }

 private:
  Keys keys_;
  const uint64_t end_;
  uint64_t next_ = 0;
  etcdserverpb::TxnRequest request_;
};

// Puts a key if nobody has changed it since this place last did. Places have keys of their own, so that every
// one but the first of a key succeeds.
class CompareAndPut final : public Operation {
 public:
  explicit CompareAndPut(const Options& options)
      : per_place_(std::max<uint64_t>(1, options.keys / static_cast<uint64_t>(options.outstanding))),
        random_(options.seed),
        revisions_(per_place_ * static_cast<uint64_t>(options.outstanding)),
        current_(static_cast<size_t>(options.outstanding)) {
    auto* compare = request_.add_compare();
    compare->set_result(etcdserverpb::Compare::EQUAL);
    compare->set_target(etcdserverpb::Compare::MOD);
    request_.add_success()->mutable_request_put()->set_value(Keys(options).Value(options.value_bytes));
    request_.add_failure()->mutable_request_range();
  }
  std::string_view path() const override { return kTxn; }
  bool Next(size_t place, std::string* message) override {
    const uint64_t key = place * per_place_ + random_() % per_place_;
    current_[place] = key;
    const std::string name = absl::StrFormat("cas/%012d", static_cast<int64_t>(key));
    request_.mutable_compare(0)->set_key(name);
    request_.mutable_compare(0)->set_mod_revision(revisions_[key]);
    request_.mutable_success(0)->mutable_request_put()->set_key(name);
    request_.mutable_failure(0)->mutable_request_range()->set_key(name);
    return request_.SerializeToString(message);
  }
  bool Check(size_t place, std::string_view reply) override {
    if (!response_.ParseFromArray(reply.data(), static_cast<int>(reply.size()))) return false;
    int64_t& revision = revisions_[current_[place]];
    if (response_.succeeded()) {
      revision = response_.header().revision();
      return true;
    }
    // An earlier run has put this key.
    if (revision != 0 || response_.responses_size() != 1) return false;
    const etcdserverpb::RangeResponse& range = response_.responses(0).response_range();
    if (range.kvs_size() != 1) return false;
    revision = range.kvs(0).mod_revision();
    return true;
  }

 private:
  const uint64_t per_place_;
  std::mt19937_64 random_;
  std::vector<int64_t> revisions_;  // of each key, as last seen
  std::vector<uint64_t> current_;   // the key each place works on
  etcdserverpb::TxnRequest request_;
  etcdserverpb::TxnResponse response_;
};

class LeaseGrant final : public Operation {
 public:
  std::string_view path() const override { return kLeaseGrant; }
  bool Next(size_t, std::string* message) override {
    etcdserverpb::LeaseGrantRequest request;
    request.set_ttl(3600);
    return request.SerializeToString(message);
  }
  bool Check(size_t, std::string_view reply) override { return !reply.empty(); }
};

std::unique_ptr<Operation> MakeOperation(const Options& options) {
  const std::string& name = options.workload;
  if (name == "put") return std::make_unique<Put>(options);
  if (name == "get-serializable") return std::make_unique<Get>(options, true);
  if (name == "get-linearizable") return std::make_unique<Get>(options, false);
  if (name == "count") return std::make_unique<WholeRange>(options, true);
  if (name == "page") return std::make_unique<WholeRange>(options, false);
  if (name == "range") return std::make_unique<BoundedRange>(options);
  if (name == "list") return std::make_unique<ListAll>(options);
  if (name == "fill") return std::make_unique<Fill>(options);
  if (name == "txn") return std::make_unique<CompareAndPut>(options);
  return std::make_unique<LeaseGrant>();
}

}  // namespace

absl::Status RunCalls(const Options& options, Meter& meter) {
  const bool by_number = options.operations > 0 || options.workload == "fill";
  return RunClosedLoop(options, meter, *MakeOperation(options), by_number);
}

}  // namespace cairn::load
