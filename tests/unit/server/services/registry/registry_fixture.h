// What the registry's tests share: records as the store keeps them, and sinks that remember.
#ifndef CAIRN_TESTS_UNIT_SERVER_SERVICES_REGISTRY_REGISTRY_FIXTURE_H_
#define CAIRN_TESTS_UNIT_SERVER_SERVICES_REGISTRY_REGISTRY_FIXTURE_H_

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "proto/cairn/v1/registry.pb.h"
#include "proto/internal/registry.pb.h"
#include "server/services/registry/catalog.h"
#include "server/services/registry/registry.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {

inline std::string KeyOf(const std::string& service, const std::string& id,
                         const std::string& name_space = "default") {
  return storage::InstanceKeyOf({name_space, service, id});
}

struct RecordFields {
  cairn::v1::InstanceState state = cairn::v1::INSTANCE_STATE_PASSING;
  std::string zone = {};
  std::vector<std::string> tags = {};
  int64_t lease = 0;
  std::string address = "10.0.0.1";
  uint32_t weight = 1;
  uint32_t priority = 0;
  bool held = false;  // failed, and shown as it was
};

inline std::string RecordOf(const std::string& service, const std::string& id,
                            const RecordFields& fields = {}, const std::string& name_space = "default") {
  cairn::v1::Instance spec;
  spec.set_namespace_(name_space);
  spec.set_service(service);
  spec.set_id(id);
  spec.set_address(fields.address);
  spec.set_zone(fields.zone);
  spec.set_weight(fields.weight);
  spec.set_priority(fields.priority);
  for (const std::string& tag : fields.tags) spec.add_tags(tag);
  internal::InstanceRecord record;
  record.set_spec(spec.SerializeAsString());
  record.set_generation(1);
  record.set_lease(fields.lease);
  record.set_reported(fields.state);
  if (fields.held) record.set_held(fields.state);
  return record.SerializeAsString();
}

// A client that keeps what it is sent as the instances that it knows, by id.
class FakeWatchSink final : public TableWatchSink {
 public:
  bool OnResponse(std::shared_ptr<const std::string> bytes) override {
    ++responses;
    last = bytes;
    cairn::v1::WatchResponse response;
    EXPECT_TRUE(response.ParseFromString(*bytes));
    EXPECT_LT(bytes->size(), size_t{1} << 20);
    if (response.full_state()) {
      if (!in_full_state_) known.clear();
      in_full_state_ = !response.full_state_end();
      if (response.full_state_end()) ++full_states;
      if (response.reset()) ++resets;
    }
    for (const cairn::v1::InstanceChange& change : response.changes()) {
      ++changes;
      if (change.removed()) {
        known.erase(change.instance().id());
      } else {
        known[change.instance().id()] = change.instance().SerializeAsString();
      }
    }
    if (response.header().revision() != 0) {
      EXPECT_GE(response.header().revision(), revision) << "a revision went back";
      revision = response.header().revision();
    }
    if (!in_full_state_) degraded = response.degraded();
    if (on_response) on_response();
    return takes;
  }
  void OnEnd(absl::Status why) override { end = std::move(why); }

  bool takes = true;
  std::function<void()> on_response;
  std::map<std::string, std::string> known;  // serialized
  int responses = 0;
  int changes = 0;
  int full_states = 0;
  int resets = 0;
  bool degraded = false;
  int64_t revision = 0;
  std::shared_ptr<const std::string> last;
  std::optional<absl::Status> end;

 private:
  bool in_full_state_ = false;
};

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_SERVICES_REGISTRY_REGISTRY_FIXTURE_H_
