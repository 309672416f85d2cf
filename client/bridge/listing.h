// The instances of one registry, in a form that Consul and Eureka share.
//
// Thread safety: values. Copies of a Listing share its instances, which never change.
#ifndef CAIRN_CLIENT_BRIDGE_LISTING_H_
#define CAIRN_CLIENT_BRIDGE_LISTING_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace cairn::client::bridge {

inline constexpr char kCopyPrefix[] = "copy-";  // of a copy's id, and of its node
// No rule of access names this service, node or key. So a right on it is a right on all that has no rule.
inline constexpr char kProbeName[] = "cairn-bridge-tests-its-right-to-read";
inline constexpr char kDigestKey[] = "cairn-bridge-digest";

// From best to worst.
enum class Health : uint8_t { kPassing, kWarning, kFailing, kDrained };

using Metadata = std::map<std::string, std::string>;

struct Instance {
  bool operator==(const Instance&) const = default;
  bool is_original() const { return mark.empty(); }
  bool is_copy_by(const std::string& bridge) const { return mark == bridge && id.starts_with(kCopyPrefix); }
  bool is_healthy() const { return health <= Health::kWarning; }

  std::string node = {};  // empty in Eureka
  std::string service = {}, id = {}, address = {};
  int64_t port = 0;
  Health health = Health::kPassing;  // For a copy, it is the health that the bridge has written.
  Metadata metadata = {};
  std::string details = {};  // the other fields that a copy gets, as JSON of the protocol
  std::string mark = {};     // the name of the bridge that has registered it
  std::string digest = {};   // of all that a copy gets, except for the health

  // Of an original.
  std::string copy_id = {};
  std::string left_out = {};       // the keys of metadata that the other side would not take
  std::string further_ports = {};  // the names of the ports that a copy lacks

  int64_t created = 0;  // of an anchor in Consul's API: the index of its first registration
};

// It is short, and nobody can find a collision.
std::string HashOf(const std::vector<std::string>& parts);

// Takes a listed instance. It reads a copy's mark and digest, or computes an original's digest and `copy_id`.
Instance Completed(Instance instance);
Instance CopyOf(const Instance& original, const std::string& bridge);

// Equal for two registrations of one program.
using Program = std::tuple<std::string, std::string, int64_t>;
Program ProgramOf(const Instance& instance);

struct Listing {
  template <typename Visit>
  void ForEach(Visit visit) const {
    for (const auto& [name, instances] : services) {
      for (const Instance& instance : *instances) visit(instance);
    }
  }

  // The names are in lower case, because both protocols ignore case in lookups.
  std::map<std::string, std::shared_ptr<const std::vector<Instance>>> services = {};
  size_t server = 0;  // the position of the URL that has answered
  // Why the list may lack something, by the service's name. The empty name stands for any service.
  std::map<std::string, std::string> unseen = {};
};

Listing ListingOf(std::vector<Instance> instances);
// Adds the services whose instances are not the same objects in both lists.
void AddChangedServices(const Listing& before, const Listing& after, std::set<std::string>* names);
Listing PartOf(const Listing& listing, const std::set<std::string>& names);

// The options --only and --except, in lower case.
struct Selection {
  bool has(const std::string& name) const {
    return (only.empty() || only.contains(name)) && !except.contains(name);
  }

  std::set<std::string> only = {}, except = {};
};

// Returns the reasons why the list may lack something that is selected.
std::vector<std::string> UnseenIn(const Listing& listing, const Selection& selection);

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_LISTING_H_
