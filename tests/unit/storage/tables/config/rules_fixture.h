// What the tests of the configuration's rules share: records in memory, and short ways to command them.
#ifndef CAIRN_TESTS_UNIT_STORAGE_TABLES_CONFIG_RULES_FIXTURE_H_
#define CAIRN_TESTS_UNIT_STORAGE_TABLES_CONFIG_RULES_FIXTURE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "storage/tables/config/config_keys.h"
#include "storage/tables/config/config_rules.h"
#include "tests/unit/storage/mvcc/fake_tables.h"

namespace cairn::storage {

inline constexpr char kShop[] = "acme/prod/shop";
inline constexpr char kBase[] = "acme/prod/base";

inline cairn::v1::ConfigEdit Set(const std::vector<std::pair<std::string, std::string>>& items) {
  cairn::v1::ConfigEdit edit;
  for (const auto& [key, value] : items) {
    cairn::v1::ConfigItem* item = edit.add_set();
    item->set_key(key);
    item->set_value(value);
    item->set_format(cairn::v1::CONFIG_FORMAT_TEXT);
  }
  return edit;
}

inline cairn::v1::ConfigEdit Remove(const std::string& key) {
  cairn::v1::ConfigEdit edit;
  edit.add_remove(key);
  return edit;
}

inline cairn::v1::ConfigEdit WithParents(const std::vector<std::pair<std::string, uint64_t>>& parents) {
  cairn::v1::ConfigEdit edit;
  edit.mutable_parents();
  for (const auto& [name, release] : parents) {
    cairn::v1::ConfigParent* parent = edit.mutable_parents()->add_parents();
    parent->set_namespace_(name);
    parent->set_release(release);
  }
  return edit;
}

class ConfigRulesTest : public testing::Test {
 protected:
  ClientError Do(const cairn::internal::ConfigCommand& command) {
    tables_.Begin();
    result_.Clear();
    const ClientError error = ApplyConfigCommand(command, &tables_, &result_);
    if (error != ClientError::kOk) {
      EXPECT_EQ(tables_.changes, 0) << "a command that failed changed something";
    }
    return error;
  }
  cairn::internal::ConfigCommand Command(const std::string& name) {
    cairn::internal::ConfigCommand command;
    command.set_namespace_(name);
    command.set_now_ms(now_ms_);
    return command;
  }
  // On top of what is current.
  cairn::internal::ConfigCommand Publication(const std::string& name, const cairn::v1::ConfigEdit& edit) {
    cairn::internal::ConfigCommand command = Command(name);
    command.mutable_publish()->set_base(Head(name).current());
    *command.mutable_publish()->mutable_edit() = edit;
    return command;
  }
  ClientError Publish(const cairn::v1::ConfigEdit& edit, const std::string& name = kShop) {
    return Do(Publication(name, edit));
  }
  ClientError Rollback(uint64_t to) {
    cairn::internal::ConfigCommand command = Command(kShop);
    command.mutable_publish()->set_base(Head().current());
    command.mutable_publish()->set_restore(to);
    return Do(command);
  }
  ClientError Rollout(const cairn::v1::ConfigEdit& edit, uint32_t steps) {
    cairn::internal::ConfigCommand command = Publication(kShop, edit);
    command.mutable_publish()->set_plan("a plan");
    command.mutable_publish()->set_steps(steps);
    return Do(command);
  }
  ClientError Move(cairn::internal::ConfigRolloutMove::Kind kind, uint32_t step = 0) {
    cairn::internal::ConfigCommand command = Command(kShop);
    command.mutable_move_rollout()->set_kind(kind);
    command.mutable_move_rollout()->set_id(Head().rollout().id());
    command.mutable_move_rollout()->set_step(step);
    command.mutable_move_rollout()->set_reason("because");
    command.mutable_move_rollout()->set_author("ann");
    return Do(command);
  }
  ClientError Delete(const std::string& name = kShop) {
    cairn::internal::ConfigCommand command = Command(name);
    command.mutable_delete_namespace();
    return Do(command);
  }
  ClientError Sweep() {
    cairn::internal::ConfigCommand command = Command(kShop);
    command.mutable_sweep();
    return Do(command);
  }
  ClientError EditDraft(const cairn::v1::ConfigEdit& edit, const std::string& draft = "d",
                        bool restart = false) {
    cairn::internal::ConfigCommand command = Command(kShop);
    command.mutable_edit_draft()->set_draft(draft);
    *command.mutable_edit_draft()->mutable_edit() = edit;
    command.mutable_edit_draft()->set_restart(restart);
    const ClientError error = Do(command);
    if (error == ClientError::kOk) edited_at_ = tables_.revision().value();
    return error;
  }
  ClientError PublishDraft(const std::string& draft = "d") {
    cairn::internal::ConfigCommand command = Command(kShop);
    command.mutable_publish()->set_base(Head().current());
    command.mutable_publish()->set_draft(draft);
    command.mutable_publish()->set_draft_revision(edited_at_);
    return Do(command);
  }

  cairn::internal::ConfigHead Head(const std::string& name = kShop) {
    cairn::internal::ConfigHead head;
    if (const auto value = tables_.Get(Space::kSystem, ConfigHeadKey(name)))
      head.ParseFromString(*value->bytes);
    return head;
  }
  bool Has(uint64_t release, const std::string& name = kShop) {
    return tables_.Get(Space::kSystem, ConfigReleaseKey(name, release)).has_value();
  }
  // As if so many had been published.
  void NumbersGoOnFrom(uint64_t newest, const std::string& name) {
    cairn::internal::ConfigHead head = Head(name);
    head.set_newest(newest);
    tables_.Put(Space::kSystem, ConfigHeadKey(name), head.SerializeAsString(), 0);
  }
  cairn::internal::ConfigReleaseRecord Release(uint64_t number, const std::string& name = kShop) {
    cairn::internal::ConfigReleaseRecord release;
    const auto value = tables_.Get(Space::kSystem, ConfigReleaseKey(name, number));
    EXPECT_TRUE(value.has_value()) << "release " << number;
    if (value.has_value()) release.ParseFromString(*value->bytes);
    return release;
  }
  cairn::internal::ConfigPart Part(uint64_t id) {
    cairn::internal::ConfigPart part;
    const auto value = tables_.Get(Space::kSystem, ConfigPartKey(kShop, id));
    EXPECT_TRUE(value.has_value()) << "part " << id;
    if (value.has_value()) part.ParseFromString(*value->bytes);
    return part;
  }
  // "key=value@release" of each item.
  std::vector<std::string> Items(uint64_t release) {
    std::vector<std::string> items;
    const cairn::internal::ConfigReleaseRecord record = Release(release);
    for (const auto& ref : record.parts()) {
      const cairn::internal::ConfigPart part = Part(ref.id());
      for (const cairn::v1::ConfigItem& item : part.items()) {
        items.push_back(item.key() + "=" + item.value() + "@" + std::to_string(item.release()));
      }
    }
    return items;
  }
  size_t Records(std::string_view prefix) {
    size_t records = 0;
    tables_.Visit(Space::kSystem, prefix, [&](std::string_view, const TableValue&) {
      ++records;
      return true;
    });
    return records;
  }

  FakeTables tables_;
  cairn::internal::ConfigResult result_;
  int64_t now_ms_ = 1'000'000;
  int64_t edited_at_ = 0;
};

}  // namespace cairn::storage

#endif  // CAIRN_TESTS_UNIT_STORAGE_TABLES_CONFIG_RULES_FIXTURE_H_
