// cairn.v1.ZooKeeperTree: the views of the tree for the command line and the console, repairs and the import.
// Each call holds its own state, so the service costs nothing while it is unused.
#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/zookeeper/messages.h"
#include "common/zookeeper/paths.h"
#include "server/api/shared/protocol.h"
#include "server/api/shared/service_door.h"
#include "server/api/zookeeper/identities.h"
#include "server/api/zookeeper/tree_import.h"
#include "server/api/zookeeper/tree_repair.h"
#include "server/core/kernel/client_status.h"
#include "server/wire/rpc/server.h"
#include "storage/ports/need_text.h"
#include "storage/tables/zookeeper/node_access.h"
#include "storage/tables/zookeeper/records.h"

namespace cairn::zookeeper {
namespace {

constexpr uint32_t kDefaultPageChildren = 100;
constexpr uint32_t kMaxPageChildren = 1000;
// A child's Stat needs its whole record. These two bound what one page parses, and what it loads from the
// disk.
constexpr size_t kMaxPageRecordBytes = 4 << 20;
constexpr size_t kAssumedColdRecordBytes = 64 << 10;
// A worker loads the parent, then the children, then their counters. A later attempt reads the disk itself,
// so that a small cache cannot starve the call.
constexpr int kAttemptsWithWorker = 3;

// One linearizable read of a node. It lives until the call is answered.
class TreeRead : public std::enable_shared_from_this<TreeRead> {
 public:
  TreeRead(const server::ApiContext& context, rpc::CallPtr call, std::string path)
      : context_(context), call_(std::move(call)), path_(std::move(path)) {}
  // A snapshot that replaces the store drops a waiting read. Finish() has no effect on an answered call.
  virtual ~TreeRead() {
    call_->Finish(GrpcCode::kUnavailable, "zookeeper: the read was interrupted: try again");
  }

  void Start(const google::protobuf::RepeatedPtrField<std::string>& digests) {
    if (!IsValidPath(path_)) {
      return call_->Finish(GrpcCode::kInvalidArgument,
                           absl::StrCat("zookeeper: ", storage::QuoteName(path_),
                                        " is not a valid path: write it like /kafka/brokers"));
    }
    AddAddress(call_->caller().address(), &identities_);
    for (const std::string& credentials : digests) {
      if (AddIdentity(kDigestScheme, DigestId(credentials), &identities_)) continue;
      return call_->Finish(GrpcCode::kInvalidArgument,
                           "zookeeper: the digests are too many or too long: send only those that you need");
    }
    context_.kernel.LinearizableBarrier(call_->caller(), [self = shared_from_this()](ClientError error) {
      error == ClientError::kOk ? self->Attempt()
                                : server::Fail(*self->call_, server::ServiceStatusOf(error));
    });
  }

 protected:
  const std::string& path() const { return path_; }
  const server::Visible& visible() const { return visible_; }
  Asker asker() const { return {identities_, passes_acls_}; }

 private:
  // True if a grant on a node further down is enough.
  virtual bool MayPassThrough() const = 0;
  // Runs once for each attempt.
  virtual std::string Answer(storage::TableReader& tables, const NodeRecord& node) = 0;

  void Attempt() {
    if (call_->cancelled()) return;
    const Caller caller = call_->caller();
    if (MayPassThrough()) visible_ = context_.kernel.VisibleTo(caller, internal::ZOOKEEPER_READ);
    const bool passes_through = MayPassThrough() && !visible_.Node(path_) && visible_.LeadsToNode(path_);
    if (!passes_through) {
      const absl::Status allowed =
          context_.kernel.Check(caller, storage::Need::ZooKeeper(internal::ZOOKEEPER_READ, path_));
      if (!allowed.ok()) return server::Fail(*call_, allowed);
    }
    passes_acls_ = PassesAcls(context_.users(), caller);

    std::function<void()> wake;
    if (++attempts_ <= kAttemptsWithWorker) wake = [self = shared_from_this()] { self->Attempt(); };
    absl::StatusOr<std::string> answer;
    const absl::Status read = context_.kernel.ReadTables(
        caller, [&](storage::TableReader& tables) { answer = Read(tables); }, std::move(wake));
    if (absl::IsUnavailable(read) && attempts_ <= kAttemptsWithWorker) return;
    if (!read.ok()) return server::Fail(*call_, server::StatusOf(ClientError::kAnswerDamaged));
    answer.ok() ? call_->Respond(*std::move(answer)) : server::Fail(*call_, answer.status());
  }

  absl::StatusOr<std::string> Read(storage::TableReader& tables) {
    const std::optional<NodeRecord> node = FindNode(tables, path_);
    if (!node.has_value())
      return absl::NotFoundError(absl::StrCat("zookeeper: there is no node ", storage::QuoteName(path_)));
    if (AclAllows(node->acl(), kMayRead, asker())) return Answer(tables, *node);
    return absl::PermissionDeniedError(
        absl::StrCat("zookeeper: the ACL of ", storage::QuoteName(path_),
                     " does not let you read it: give digest credentials, or log in with role root"));
  }

  const server::ApiContext& context_;
  const rpc::CallPtr call_;
  const std::string path_;
  Identities identities_;
  server::Visible visible_;
  bool passes_acls_ = false;
  int attempts_ = 0;
};

class WholeNodeRead final : public TreeRead {
 public:
  using TreeRead::TreeRead;

 private:
  bool MayPassThrough() const override { return false; }

  std::string Answer(storage::TableReader& tables, const NodeRecord& node) override {
    v1::GetZooKeeperNodeResponse response;
    v1::ZooKeeperNode* shown = response.mutable_node();
    shown->set_path(path());
    CopyDataAndAcl(DataOf(node), ShownAcl(node.acl(), asker()), shown);
    CopyStat(StatOf(node, FindChildren(tables, path(), node)), shown->mutable_stat());
    response.set_kind(absl::AsciiStrToLower(NodeRecord::Kind_Name(node.kind())));
    response.set_ttl_ms(node.ttl_ms());
    return response.SerializeAsString();
  }
};

class ChildPageRead final : public TreeRead {
 public:
  ChildPageRead(const server::ApiContext& context, rpc::CallPtr call,
                const v1::ListZooKeeperChildrenRequest& request)
      : TreeRead(context, std::move(call), request.path()),
        after_(request.after()),
        limit_(static_cast<int>(request.limit() == 0 ? kDefaultPageChildren
                                                     : std::min(request.limit(), kMaxPageChildren))) {}

 private:
  bool MayPassThrough() const override { return true; }

  std::string Answer(storage::TableReader& tables, const NodeRecord& node) override {
    v1::ListZooKeeperChildrenResponse page;
    if (visible().Node(path()))
      CopyStat(StatOf(node, FindChildren(tables, path(), node)), page.mutable_stat());
    size_t bytes = 0;
    VisitChildren(tables, path(), after_, [&](std::string_view name) {
      const std::string child_path = ChildOf(path(), name);
      if (name == after_ || !visible().LeadsToNode(child_path)) return true;
      page.set_more(page.children_size() >= limit_ || bytes >= kMaxPageRecordBytes);
      if (page.more()) return false;
      bytes += child_path.size() + DescribeChild(tables, child_path, page.add_children());
      return true;
    });
    // The next attempt must not reach children that the worker has not loaded.
    if (page.more()) limit_ = page.children_size();
    return page.SerializeAsString();
  }

  // Returns the size of the child's record.
  size_t DescribeChild(storage::TableReader& tables, const std::string& child_path,
                       v1::ZooKeeperChild* out) const {
    out->set_name(std::string(NameOf(child_path)));
    const std::optional<NodeRecord> child = FindNode(tables, child_path);
    if (!child.has_value()) return kAssumedColdRecordBytes;
    out->set_refused_by_acl(!AclAllows(child->acl(), kMayRead, asker()));
    if (!out->refused_by_acl() && visible().Node(child_path))
      CopyStat(StatOf(*child, FindChildren(tables, child_path, *child)), out->mutable_stat());
    return child->data().size() + child->acl().size();
  }

  const std::string after_;
  int limit_;
};

void ListChildrenOfNode(const server::ApiContext& context, rpc::CallPtr call,
                        const v1::ListZooKeeperChildrenRequest& request) {
  std::make_shared<ChildPageRead>(context, std::move(call), request)->Start(request.digests());
}

void GetWholeNode(const server::ApiContext& context, rpc::CallPtr call,
                  const v1::GetZooKeeperNodeRequest& request) {
  std::make_shared<WholeNodeRead>(context, std::move(call), request.path())->Start(request.digests());
}

std::unique_ptr<server::Api> StartTreeService(const server::ApiContext& context,
                                              server::Listeners& listeners) {
  rpc::Server& grpc = listeners.grpc();
  grpc.AddUnary<v1::ListZooKeeperChildrenRequest>("/cairn.v1.ZooKeeperTree/ListZooKeeperChildren",
                                                  Rule::kZooKeeperRead,
                                                  std::bind_front(ListChildrenOfNode, std::cref(context)));
  grpc.AddUnary<v1::GetZooKeeperNodeRequest>("/cairn.v1.ZooKeeperTree/GetZooKeeperNode", Rule::kZooKeeperRead,
                                             std::bind_front(GetWholeNode, std::cref(context)));
  grpc.AddUnary<v1::ImportZooKeeperTreeRequest>("/cairn.v1.ZooKeeperTree/ImportZooKeeperTree",
                                                Rule::kEverything,
                                                std::bind_front(RunImportStep, std::cref(context)));
  grpc.AddUnary<v1::RepairZooKeeperTreeRequest>("/cairn.v1.ZooKeeperTree/RepairZooKeeperTree", Rule::kRoot,
                                                std::bind_front(RunRepairStep, std::cref(context)));
  return nullptr;
}

}  // namespace
}  // namespace cairn::zookeeper

namespace cairn::server {

extern const Protocol kZooKeeperTreeProtocol{.start = zookeeper::StartTreeService};

}  // namespace cairn::server
