// Keys and schemas before and after the cluster reaches feature level 3.
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/ports/level.h"
#include "tests/unit/server/services/config/config_fixture.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"

namespace cairn::server {
namespace {

class ConfigLevelsTest : public ConfigServiceTest {
 protected:
  static constexpr char kNested[] =
      R"({"properties": {"db": {"properties": {"port": {"type": "integer"}}}}})";

  void RaiseLevel() {
    internal::Command raise;
    raise.mutable_raise_level()->set_level(storage::NumberOf(storage::Level::kClientHabits));
    kernel_.harness().ChangeConfiguration(storage::VotersOf({storage::kSelf}), {raise});
    ASSERT_EQ(kernel_.store().level(), storage::Level::kClientHabits);
  }
  static cairn::v1::ConfigEdit Schema(const std::string& text) {
    cairn::v1::ConfigEdit edit;
    edit.set_schema(text);
    return edit;
  }
  static cairn::v1::ConfigEdit Port(const std::string& json) {
    return Set({{"db.port", json}}, cairn::v1::CONFIG_FORMAT_JSON);
  }
  absl::Status EditDraft(const cairn::v1::ConfigEdit& edit) {
    cairn::v1::EditDraftRequest request;
    request.set_namespace_(kShop);
    *request.mutable_edit() = edit;
    return Call(&Config::EditDraft, request).status();
  }
};

TEST_F(ConfigLevelsTest, WideKeysAndNewerDraftsWaitForTheLevel) {
  const cairn::v1::ConfigEdit edits[] = {
      Set({{"größe", "1"}}), Set({{"_a", "1"}}), Set({{std::string(1024, 'k'), "1"}}),
      Schema(R"({"prefixItems": []})"), Schema(R"({"patternProperties": {}})")};
  for (const cairn::v1::ConfigEdit& edit : edits) {
    cairn::v1::PublishRequest forced = Publication(kShop, edit);
    forced.set_force(true);
    for (const absl::Status& status : {Call(&Config::Publish, forced).status(), EditDraft(edit)}) {
      EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
      EXPECT_THAT(std::string(status.message()),
                  testing::ContainsRegex("feature level 3.*cairn upgrade finish"));
    }
  }
  EXPECT_EQ(kernel_.proposals(), 0);
  RaiseLevel();
  for (const cairn::v1::ConfigEdit& edit : edits) {
    MustPublish(edit);
    EXPECT_TRUE(EditDraft(edit).ok());
  }
  for (const std::string& key :
       {std::string(1025, 'k'), std::string("a\0b", 3), std::string("a\u0085"), std::string()}) {
    EXPECT_EQ(Publish(Set({{key, "1"}})).status().code(), absl::StatusCode::kInvalidArgument);
  }
}

TEST_F(ConfigLevelsTest, AStoredSchemaKeepsItsMeaningUntilItIsSetAgain) {
  MustPublish(Port("1"));
  const auto flat = Publish(Schema(kNested));
  ASSERT_TRUE(flat.ok()) << flat.status();
  EXPECT_THAT(flat->warnings(), testing::ElementsAre(testing::HasSubstr("matches no item"),
                                                     testing::HasSubstr("finish the upgrade")));
  internal::ConfigCommand proposed;
  ASSERT_TRUE(proposed.ParseFromString(kernel_.last_command().config()));
  EXPECT_FALSE(proposed.publish().nested_schema());

  RaiseLevel();
  const auto unchecked = Publish(Port("\"banana\""));
  ASSERT_TRUE(unchecked.ok()) << unchecked.status();
  EXPECT_THAT(unchecked->warnings(), testing::ElementsAre(testing::HasSubstr("set the schema again")));
  EXPECT_EQ(Publish(Schema(kNested)).status().code(), absl::StatusCode::kFailedPrecondition);

  MustPublish(Port("2"));
  const auto nested = Publish(Schema(kNested));
  ASSERT_TRUE(nested.ok()) << nested.status();
  EXPECT_FALSE(nested->unchanged());
  EXPECT_THAT(nested->warnings(), testing::IsEmpty());
  EXPECT_TRUE(Publish(Schema(kNested))->unchanged());
  EXPECT_EQ(Publish(Port("\"banana\"")).status().code(), absl::StatusCode::kFailedPrecondition);

  // A rollback must match today's rules, and it restores the old schema with the old rules.
  EXPECT_EQ(Rollback(unchecked->release().number()).status().code(), absl::StatusCode::kFailedPrecondition);
  ASSERT_TRUE(Rollback(flat->release().number()).ok());
  MustPublish(Port("\"banana\""));
}

TEST_F(ConfigLevelsTest, ASchemaInADraftGetsTheRulesOfItsPublication) {
  ASSERT_TRUE(EditDraft(Schema(kNested)).ok());
  RaiseLevel();
  cairn::v1::PublishRequest request;
  request.set_namespace_(kShop);
  request.set_draft("draft");
  ASSERT_TRUE(Call(&Config::Publish, request).ok());
  EXPECT_EQ(Publish(Port("\"banana\"")).status().code(), absl::StatusCode::kFailedPrecondition);
  MustPublish(Port("1.0"));
}

}  // namespace
}  // namespace cairn::server
