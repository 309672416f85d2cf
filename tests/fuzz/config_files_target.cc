// YAML, JSON, properties and .env files. The first byte of an input selects the format and the reader.
#include <algorithm>
#include <string>

#include "absl/strings/ascii.h"
#include "common/config_files/config_documents.h"
#include "common/formats/json_reader.h"
#include "common/formats/line_files.h"
#include "common/formats/several_documents.h"
#include "common/formats/spring_profiles.h"
#include "common/utf8.h"
#include "gtest/gtest.h"
#include "tests/fuzz/target.h"

namespace cairn::fuzz {
namespace {

constexpr unsigned kFileFormats = 4;

void CheckTree(const formats::Node& node) {
  EXPECT_TRUE(IsUtf8(node.text) && IsUtf8(node.key));
  (void)formats::JsonSpelling(node);
  (void)formats::WholeNumber(node);
  for (const formats::Node& child : node.children) CheckTree(child);
}

void CheckRefusal(const absl::Status& status) {
  EXPECT_TRUE(absl::IsInvalidArgument(status) && IsUtf8(std::string(status.message()))) << status;
}

// Reads the text as a member reads an item, also for Spring's clients.
void ReadAsItem(std::string_view text, FileFormat format, formats::Source source, bool for_spring) {
  if (format == FileFormat::kJson) {
    const absl::StatusOr<formats::Node> root = formats::ReadJson(text, source);
    return root.ok() ? CheckTree(*root) : CheckRefusal(root.status());
  }
  formats::AliasBudget budget;
  const auto documents = format == FileFormat::kYaml
                             ? (for_spring ? formats::ReadSpringYaml(&budget, text, source)
                                           : formats::ReadYamlDocuments(&budget, text, source))
                             : (for_spring ? formats::ReadSpringProperties(text, source)
                                           : formats::ReadPropertiesDocuments(text, source));
  if (!documents.ok()) return CheckRefusal(documents.status());
  for (const formats::Node& root : *documents) CheckTree(root);
  (void)formats::SelectDocuments(*documents, {"prod"});
}

// An export of what was imported must import again, and change nothing.
void ImportAndExport(std::string_view text, FileFormat format) {
  if (format == FileFormat::kYaml || format == FileFormat::kProperties)
    (void)ReadProfiles(text, format, {"default"});
  const absl::StatusOr<ConfigItems> items = ReadDocument(text, format);
  if (!items.ok()) return CheckRefusal(items.status());
  for (const auto& [key, item] : *items) {
    // A member stores no key with a control character, and an export refuses a key that .env cannot hold.
    if (std::ranges::any_of(key, absl::ascii_iscntrl)) return;
    if (format == FileFormat::kEnv && !formats::IsEnvKey(key)) return;
  }
  const std::string exported = WriteDocument(*items, format);
  const absl::StatusOr<ConfigItems> again = ReadDocument(exported, format);
  ASSERT_TRUE(again.ok()) << again.status() << " in\n" << exported;
  EXPECT_EQ(again->size(), items->size()) << exported;
  EXPECT_TRUE(ChangedItems(*items, *again, format).empty()) << exported;
}

void FuzzConfigFiles(std::string_view input) {
  const unsigned variant = TakeByte(&input);
  const auto format = static_cast<FileFormat>(variant % kFileFormats);
  if ((variant & 4) == 0 || format == FileFormat::kEnv) return ImportAndExport(input, format);
  const formats::Source source = (variant & 8) == 0 ? formats::Source::kItem : formats::Source::kStoredItem;
  ReadAsItem(input, format, source, /*for_spring=*/(variant & 16) != 0);
}

Inputs ConfigFileSeeds() {
  Inputs seeds;
  for (const std::string& text :
       LiteralsOf({"common/formats/fuzz_test.cc", "common/formats/readers_test.cc",
                   "common/formats/spring_profiles_test.cc", "common/formats/yaml_shape_test.cc",
                   "client/cli/config/config_documents_test.cc"})) {
    for (const int variant : {0, 1, 2, 3, 4, 20, 22}) seeds.push_back(static_cast<char>(variant) + text);
  }
  return seeds;
}

const bool kHasConfigFiles = AddTarget("config_files", {FuzzConfigFiles, ConfigFileSeeds});

}  // namespace
}  // namespace cairn::fuzz
