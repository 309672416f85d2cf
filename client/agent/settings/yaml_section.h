// Reading a YAML file by key, with errors that name the line. The first error stays; what is read after it
// has no meaning.
//
//   YamlFile file("agent.yaml");
//   YamlSection section(file, node, "service");
//   const std::string name = section.RequiredText("service");
//   section.RefuseOthers();
//   if (!file.status().ok()) return file.status();
//
// Thread safety: none. A section borrows its file and its node.
#ifndef CAIRN_CLIENT_AGENT_SETTINGS_YAML_SECTION_H_
#define CAIRN_CLIENT_AGENT_SETTINGS_YAML_SECTION_H_

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/formats/document.h"

namespace cairn::agent {

class YamlFile {
 public:
  explicit YamlFile(std::string name) : name_(std::move(name)) {}

  const std::string& name() const { return name_; }
  // INVALID_ARGUMENT: the first thing that was wrong.
  const absl::Status& status() const { return status_; }
  void Fail(const formats::Node& at, const std::string& what) { Fail(at.position, what); }
  void Fail(formats::Position at, const std::string& what);

 private:
  const std::string name_;
  absl::Status status_;
};

class YamlSection {
 public:
  // `what` stands in errors. A node that is no map is an error; a null node is an empty map.
  YamlSection(YamlFile& file, const formats::Node& node, std::string what);

  bool Has(const std::string& key);
  std::string Text(const std::string& key, const std::string& otherwise = "");
  std::string RequiredText(const std::string& key);
  absl::Duration Time(const std::string& key, absl::Duration otherwise, absl::Duration least,
                      absl::Duration most);
  int64_t Number(const std::string& key, int64_t otherwise, int64_t least, int64_t most);
  bool Flag(const std::string& key);  // false if it is missing
  std::vector<std::string> Texts(const std::string& key);
  std::vector<std::pair<std::string, std::string>> Pairs(const std::string& key);
  // Each item of a list; an error when there are more than `most`.
  void Each(const std::string& key, size_t most, const std::function<void(const formats::Node&)>& take);

  // Keys that nothing has asked for are errors.
  void RefuseOthers();
  // An error of the section, or of its key.
  void Fail(const std::string& what) { file_.Fail(node_, what_ + ": " + what); }
  void Fail(const std::string& key, const std::string& what);

 private:
  const formats::Node* Find(const std::string& key);

  YamlFile& file_;
  const formats::Node& node_;
  const std::string what_;
  std::set<std::string> asked_;
};

// Returns the decoded text, or else `most` bytes and one more: then there are too many. An error has the
// reason.
absl::StatusOr<std::string> ReadBounded(const std::string& file, size_t most);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_SETTINGS_YAML_SECTION_H_
