// One ADS stream in the state-of-the-world variant. A request only changes the stream's names
// (xds_requests.cc). The server then gives the stream time slices, in which it checks rights and sends what
// the client lacks (xds_responses.cc). A stream keeps no queue of changes, so a slow client skips states.
//
// Thread safety: the core loop's thread.
// Ownership:     the call owns the stream. An ended stream holds no name and no longer uses the server.
#ifndef CAIRN_SERVER_API_XDS_XDS_STREAM_H_
#define CAIRN_SERVER_API_XDS_XDS_STREAM_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "proto/cairn/v1/xds.pb.h"
#include "proto/xds/envoy.pb.h"
#include "server/api/xds/xds_cache.h"
#include "server/core/kernel/visible.h"
#include "server/wire/rpc/call.h"

namespace cairn::server {

class XdsServer;

// What the streams of each caller hold. A caller is a user, or else an IP address.
using XdsCallerBytes = std::map<std::string, size_t>;

// Tags of lists.
struct XdsOpen;
struct XdsDue;

class XdsStream final : public rpc::StreamHandler, public XdsHook<XdsOpen>, public XdsHook<XdsDue> {
 public:
  XdsStream(XdsServer& server, rpc::CallPtr call, Holding watch);
  ~XdsStream() override { Close(); }

  void OnMessage(std::string_view message) override;
  void OnHalfClose() override;
  void OnCancel(rpc::CancelReason) override { Close(); }
  void OnWritable() override;

  // Counts memory against the member's limit. Returns false if that has ended the stream.
  bool Charge(size_t bytes);
  // Works until about the time `until`, and asks the server for another slice if it needs one.
  void Serve(absl::Duration until);
  // Looks at every name again in the next slice.
  void Review();
  bool depends_on_new_rights() const { return has_forbidden_ || listing_ != nullptr; }
  // A target such as "web:8080" leads to the service "web", until a service with the whole name appears. The
  // server calls this after the registry has changed.
  void ReviewPortedTargets();
  void End(const absl::Status& why);

  // --- For the status (xds_status.cc) ---
  // An empty `service` stands for every service of the namespace.
  bool Uses(const std::string& name_space, const std::string& service) const;
  int rank() const;  // Streams with a lower rank are listed first.
  bool is_rejecting() const;
  void Describe(v1::XdsClient* out) const;
  // Lists the stream as a subscriber of each service whose endpoints it follows.
  void AddSubscribers(const v1::SubscribersRequest& request, const v1::RegistryHeader& current,
                      v1::SubscribersResponse* out) const;

 private:
  // One resource that the client subscribes to.
  struct Name final : XdsSubscriber, XdsHook<XdsDue> {
    Name(XdsStream& stream, XdsType type) : stream(stream), type(type) {}
    void OnChanged() override;

    XdsStream& stream;
    const std::string* text = nullptr;  // the key in its map
    XdsService* service = nullptr;      // null before the first slice, and for a name that looks empty
    XdsResource last;                   // Only listeners and clusters keep the bytes, to repeat them.
    const XdsType type;
    bool is_forbidden = false;
    bool ignores_port = false;  // The listener leads to the service whose name has no port.
    bool is_listed = false;     // It belongs to the Listing.
    bool is_leaving = false;    // The listed service is gone, but routes may still use its cluster.
  };
  using Names = std::map<std::string, Name, std::less<>>;

  struct Topic {
    Names names;
    XdsList<Name, XdsDue> due;  // Their resources may have changed.
    uint64_t nonce = 0;         // of the last response
    bool is_requested = false;
    bool was_named = false;
    bool is_wildcard = false;
    bool has_changed = false;  // Listeners and clusters: the client needs the whole list again.
    bool is_rejected = false;
  };

  // The readable services of the client's namespace, for wildcard clusters and for routes.
  struct Listing final : XdsSubscriber {
    explicit Listing(XdsStream& stream) : stream(stream) {}
    void OnChanged() override;

    XdsStream& stream;
    XdsNamespace* source = nullptr;
    std::optional<Visible> visible;
    std::shared_ptr<const std::vector<std::string>> services;  // what `clusters` was made of
    Names clusters;
    bool has_leaving = false;
  };

  Topic& topic(XdsType type) { return topics_[static_cast<size_t>(type)]; }
  const Topic& topic(XdsType type) const { return topics_[static_cast<size_t>(type)]; }

  // A function that returns false may have ended the stream.
  bool ReadNode(const xds::Node& node);
  void ReadVerdict(XdsType type, const xds::DiscoveryRequest& request);
  void ReadNames(XdsType type, const xds::DiscoveryRequest& request);
  Name* AddName(Names& names, Names::iterator place, std::string_view text, XdsType type);
  Names::iterator EraseName(Names& names, Names::iterator name);
  void Refund(size_t bytes);
  void DropListing();
  void Close();

  void MarkDue(Name& name);
  void MarkDue(XdsType type, const std::string& text, bool repeat);
  void UpdatePortedTargets();
  bool UpdateListing();
  bool Resolve(Name& name);
  bool Subscribe(Name& name);
  bool IsReadableService(const XdsServiceName& name) const;
  XdsResource ResourceOf(const Name& name);
  XdsResource RoutesOf(const Name& name);
  bool ServeWholeList(XdsType type, absl::Duration until);
  bool SendWholeList(XdsType type);
  bool ServeChanges(XdsType type, absl::Duration until);
  bool RemoveLeavingClusters();
  bool Send(XdsType type, const std::vector<rpc::SharedBytes>& resources);

  XdsServer& server_;
  const rpc::CallPtr call_;
  const Holding watch_;
  const int64_t connected_unix_ms_;
  const absl::Duration connected_at_;  // by the loop's clock
  const XdsCallerBytes::iterator caller_bytes_;
  std::array<Topic, kXdsTypeCount> topics_;
  std::unique_ptr<Listing> listing_;
  std::string id_;
  std::string agent_;
  std::string zone_;
  std::string name_space_;  // from node.cluster; empty if that is no namespace
  std::unique_ptr<v1::XdsNack> last_nack_;
  uint64_t nacks_ = 0;
  size_t charged_bytes_ = 0;
  uint32_t refusals_ = 0;  // that the audit log has got
  XdsClientKind kind_ = XdsClientKind::kGrpc;
  bool has_node_ = false;
  bool has_forbidden_ = false;
  bool has_ported_targets_ = false;
  bool needs_review_ = false;
  bool needs_target_review_ = false;
  bool is_half_closed_ = false;
  bool ended_ = false;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_XDS_XDS_STREAM_H_
