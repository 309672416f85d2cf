// Releases as they stand in the store, read when they are asked for. They never change, so what was read is
// shared as long as somebody uses it; small records and the large releases that were read last
// are kept beyond that.
//
// A read of what is not in the store's memory waits for the disk: once for each part and member, mostly.
//
// Thread safety: none; the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_RELEASES_H_
#define CAIRN_SERVER_SERVICES_CONFIG_RELEASES_H_

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "proto/internal/config.pb.h"
#include "server/core/kernel/member_kernel.h"

namespace cairn::server {

struct ReleaseName {
  std::string name_space;
  uint64_t number = 0;
  bool operator==(const ReleaseName&) const = default;
};

struct ReleaseContent {
  std::string name_space;
  std::shared_ptr<const internal::ConfigReleaseRecord> record;
  std::vector<std::shared_ptr<const internal::ConfigPart>> parts;
  std::shared_ptr<const internal::ConfigPart> schema;  // nullptr: it has none, or was not asked for

  template <typename Visit>  // of const cairn::v1::ConfigItem&, in the order of keys
  void ForEachItem(Visit visit) const {
    for (const auto& part : parts) {
      for (const cairn::v1::ConfigItem& item : part->items()) visit(item);
    }
  }
};

class Releases {
 public:
  // Borrowed.
  explicit Releases(MemberKernel& kernel) : kernel_(kernel) {}

  // nullptr: it is not there (any more), or cannot be read.
  using RecordPtr = std::shared_ptr<const internal::ConfigReleaseRecord>;
  RecordPtr Record(const ReleaseName& name);
  // As it stands now, also whether it was aborted since.
  RecordPtr FreshRecord(const ReleaseName& name) const;
  std::shared_ptr<const ReleaseContent> Content(const ReleaseName& name);
  std::shared_ptr<const ReleaseContent> WithSchema(const ReleaseName& name);
  std::shared_ptr<const internal::ConfigPart> Part(const std::string& name_space, uint64_t id);
  // To be shown. Empty: it has none, or it cannot be read.
  std::string SchemaOf(const std::string& name_space, const internal::ConfigReleaseRecord& record);
  // Another state took the store's place.
  void Forget();
  // The namespace was deleted.
  void Forget(const std::string& name_space);

 private:
  struct KeptRecord {
    RecordPtr record;
    size_t bytes;
  };

  void Keep(const std::shared_ptr<const ReleaseContent>& content);

  MemberKernel& kernel_;
  std::map<std::pair<std::string, uint64_t>, KeptRecord> records_;
  size_t records_bytes_ = 0;
  std::map<std::pair<std::string, uint64_t>, std::weak_ptr<const internal::ConfigPart>> parts_;
  size_t parts_to_sweep_ = 1024;
  std::list<std::shared_ptr<const ReleaseContent>> kept_;  // The last one read comes first.
  size_t kept_bytes_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_RELEASES_H_
