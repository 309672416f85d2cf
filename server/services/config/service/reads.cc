#include "server/services/config/service/reads.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/search.h"
#include "server/services/config/difference.h"
#include "server/services/config/limits.h"
#include "server/services/config/names.h"
#include "server/services/config/rollout/stored_guard.h"
#include "server/services/config/service/item_search.h"
#include "server/services/config/service/list_order.h"
#include "server/services/config/service/shown.h"
#include "storage/tables/config/config_keys.h"
#include "storage/tables/config/deletion.h"

namespace cairn::server {

using v1::ReadOptions;

namespace {

absl::Status NoSuchNamespace(const std::string& name) {
  return absl::NotFoundError(absl::StrCat("there is no configuration ", name,
                                          ": publish its first release, or list those that there are"));
}

std::vector<const ConfigView::Item*> AskedItems(const v1::GetConfigRequest& request, const ConfigView& view) {
  std::vector<const ConfigView::Item*> items;
  const auto add = [&](const ConfigView::Item* item) {
    if (item != nullptr && item->item->key().starts_with(request.prefix())) items.push_back(item);
  };
  if (request.keys().empty()) {
    for (const ConfigView::Item& item : view.items()) add(&item);
  }
  for (const std::string& key : std::set<std::string>(request.keys().begin(), request.keys().end()))
    add(view.Find(key));
  return items;
}

}  // namespace

template <typename Response>
void ConfigReads::ReadNamespace(const Caller& caller, const std::string& name, const ReadOptions& read,
                                Done<Response> done,
                                std::function<absl::Status(const ConfigNamespace&, Response*)> fill) {
  if (absl::Status status = CheckConfigNamespace(name); !status.ok()) return done(status);
  rights_.CheckedBarrier(caller, internal::CONFIG_READ, name, read,
                         [this, name, fill = std::move(fill), done = std::move(done)](auto header) mutable {
                           if (!header.ok()) return done(header.status());
                           const ConfigNamespace* name_space = store_.catalog().Find(name);
                           if (name_space == nullptr) return done(NoSuchNamespace(name));
                           Response response;
                           *response.mutable_header() = *std::move(header);
                           if (absl::Status status = fill(*name_space, &response); !status.ok())
                             return done(status);
                           done(std::move(response));
                         });
}

// --- Effective configurations ---

void ConfigReads::Get(const Caller& caller, v1::GetConfigRequest request, std::string peer_address,
                      Done<v1::GetConfigResponse> done) {
  GetEncoded(caller, std::move(request), std::move(peer_address),
             [done = std::move(done)](absl::StatusOr<std::string> encoded) mutable {
               if (!encoded.ok()) return done(encoded.status());
               v1::GetConfigResponse response;
               response.ParseFromString(*encoded);
               done(std::move(response));
             });
}

void ConfigReads::GetEncoded(const Caller& caller, v1::GetConfigRequest request, std::string peer_address,
                             Done<std::string> done) {
  absl::Status status = CheckConfigNamespace(request.namespace_());
  if (status.ok()) status = CheckConfigClient(request.client());
  if (status.ok() && request.keys_size() > config_limits::kKeys) {
    status = absl::InvalidArgumentError(absl::StrCat("at most ", config_limits::kKeys,
                                                     " keys can be asked for in one call, not ",
                                                     request.keys_size(), ": use a prefix"));
  }
  if (!status.ok()) return done(status);
  ++gets_;
  ReadOptions read;
  read.Swap(request.mutable_read());
  const std::string name = request.namespace_();
  rights_.CheckedBarrier(caller, internal::CONFIG_READ, name, read,
                         [this, caller, request = std::move(request), peer_address = std::move(peer_address),
                          done = std::move(done)](auto header) mutable {
                           if (!header.ok()) return done(header.status());
                           const ConfigChain chain = store_.catalog().ChainFor(
                               request.namespace_(), ConfigIdentity::Of(request.client(), peer_address));
                           const std::string version = chain.Version();
                           const ConfigViewPtr view = views_.Find(version, chain.releases);
                           if (view == nullptr) {
                             return done(ConfigIsDamaged());
                           }
                           v1::GetConfigResponse around;
                           *around.mutable_header() = *std::move(header);
                           around.set_version(version);
                           around.set_release(view->release());
                           around.set_changed_revision(chain.changed.value());
                           std::string response = around.SerializeAsString();
                           const absl::Status appended = AppendAskedItems(caller, request, *view, &response);
                           if (!appended.ok()) return done(appended);
                           done(std::move(response));
                         });
}

// Only the secrets among the asked items need a right.
absl::Status ConfigReads::AppendAskedItems(const Caller& caller, const v1::GetConfigRequest& request,
                                           const ConfigView& view, std::string* response) const {
  if (request.keys().empty() && request.prefix().empty()) {
    const absl::StatusOr<Withheld> withheld =
        secrets_.Decide(caller, SecretModeOf(request), view.secret_sources());
    return withheld.ok() ? view.AppendAll(secrets_, *withheld, response) : withheld.status();
  }
  const std::vector<const ConfigView::Item*> items = AskedItems(request, view);
  std::set<std::string> sources;
  for (const ConfigView::Item* item : items) {
    if (item->item->secret()) sources.insert(view.SourceOf(*item));
  }
  const absl::StatusOr<Withheld> withheld =
      secrets_.Decide(caller, SecretModeOf(request), {sources.begin(), sources.end()});
  if (!withheld.ok()) return withheld.status();
  for (const ConfigView::Item* item : items) {
    if (absl::Status status = view.Append(*item, secrets_, *withheld, response); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<TableWatch>> ConfigReads::Watch(const Caller& caller,
                                                               v1::WatchConfigRequest request,
                                                               std::string peer_address,
                                                               TableWatchSink* sink) {
  absl::Status status = store_.CheckServing();
  if (status.ok()) status = CheckCaughtUp(store_.kernel());
  if (status.ok()) status = rights_.CheckRight(caller, internal::CONFIG_READ, request.namespace_());
  if (status.ok()) status = CheckConfigNamespace(request.namespace_());
  if (status.ok()) status = CheckConfigClient(request.client());
  if (status.ok()) {
    status = CheckConfigText("client_name", request.client_name(), config_limits::kClientNameBytes);
  }
  if (status.ok()) {
    status = CheckConfigText("after_version", request.after_version(), config_limits::kVersionBytes);
  }
  if (status.ok() && request.after_revision() < 0) {
    status = absl::InvalidArgumentError(
        absl::StrCat("after_revision ", request.after_revision(),
                     " is below 0: give the revision of the last response seen, or 0"));
  }
  if (!status.ok()) return status;
  // A watch from an unknown version gets the full state with `reset`.
  if (!rights_.MayResume(caller, request, peer_address)) request.set_after_version("unknown");
  return watches_.Add(request, caller, rights_.IsAuthOn(), std::move(peer_address), sink);
}

// --- What there is ---

void ConfigReads::List(const Caller& caller, v1::ListConfigsRequest request,
                       Done<v1::ListConfigsResponse> done) {
  constexpr size_t kSearchBytes = 256;
  absl::Status status = CheckLimit(request.limit(), config_limits::kList);
  if (status.ok()) status = CheckConfigText("search", request.search(), kSearchBytes);
  if (status.ok()) status = CheckListOrder(request);
  if (!status.ok()) return done(status);
  if (request.limit() == 0) request.set_limit(config_limits::kListDefault);
  // Below that level, a member may name no suspects.
  const bool uses_suspects = request.order() == v1::CONFIG_ORDER_WORST_FIRST &&
                             store_.kernel().store().level() >= storage::Level::kSafeChoices;
  ListPage(caller, std::move(request), uses_suspects ? std::make_shared<ConfigSuspects>() : nullptr,
           std::move(done));
}

void ConfigReads::ListPage(const Caller& caller, v1::ListConfigsRequest request,
                           std::shared_ptr<ConfigSuspects> suspects, Done<v1::ListConfigsResponse> done) {
  const ReadOptions read = request.read();
  store_.Barrier(caller, read,
                 [this, caller, request = std::move(request), suspects = std::move(suspects),
                  done = std::move(done)](auto header) mutable {
                   if (!header.ok()) return done(header.status());
                   v1::ListConfigsResponse response =
                       SelectConfigs(caller, request, suspects != nullptr ? &suspects->names : nullptr);
                   *response.mutable_header() = *std::move(header);
                   FinishList(caller, request, suspects, std::move(response), std::move(done));
                 });
}

// With an order, the list ends behind the page, and FinishList() cuts it.
v1::ListConfigsResponse ConfigReads::SelectConfigs(const Caller& caller,
                                                   const v1::ListConfigsRequest& request,
                                                   const std::set<std::string>* suspects) const {
  v1::ListConfigsResponse response;
  std::vector<const ConfigNamespace*> selected;
  const bool has_order = request.order() != v1::CONFIG_ORDER_UNSPECIFIED;
  const Visible visible = store_.kernel().VisibleTo(caller, internal::CONFIG_READ);
  const auto& all = store_.catalog().namespaces();
  auto next = all.lower_bound(request.prefix());
  if (request.after() >= request.prefix() && !request.after().empty())
    next = all.upper_bound(request.after());
  const bool uses_indexes = has_order && visible.everything() && !visible.UsesAnonymous() &&
                            request.prefix().empty() && request.search().empty() &&
                            (suspects != nullptr || request.order() != v1::CONFIG_ORDER_WORST_FIRST);
  if (uses_indexes) selected = CandidatesForPage(store_.catalog(), request, suspects);
  for (; !uses_indexes && next != all.end() && next->first.starts_with(request.prefix()); ++next) {
    if (!ContainsIgnoringCase(next->first, request.search())) continue;
    if (!next->second.exists() || !visible.Config(next->first)) continue;
    if (has_order) {
      selected.push_back(&next->second);
    } else if (static_cast<uint32_t>(response.configs_size()) < request.limit()) {
      *response.add_configs() = ShownSummary(next->second);
    } else {
      response.set_more(true);
      break;
    }
  }
  if (has_order) AddOrderedSummaries(selected, request, suspects, &response);
  if (uses_indexes)
    response.mutable_counts()->set_total(static_cast<uint32_t>(store_.catalog().indexes().count));
  response.set_knows_secrets(true);
  response.set_knows_baking(true);
  response.set_knows_canaries(true);
  if (store_.kernel().store().level() >= storage::Level::kSafeChoices) response.set_knows_guards(true);
  return response;
}

void ConfigReads::FinishList(const Caller& caller, const v1::ListConfigsRequest& request,
                             const std::shared_ptr<ConfigSuspects>& suspects, v1::ListConfigsResponse list,
                             Done<v1::ListConfigsResponse> done) {
  // This order depends on the clients of the suspects too. The other orders count only those of the page.
  if (request.order() == v1::CONFIG_ORDER_WORST_FIRST) {
    const bool is_first = suspects != nullptr && suspects->names.empty();
    auto finish = [this, caller, request, suspects, is_first,
                   done = std::move(done)](absl::StatusOr<v1::ListConfigsResponse> counted) mutable {
      if (!counted.ok()) return done(counted.status());
      if (is_first && !suspects->names.empty()) return ListPage(caller, request, suspects, std::move(done));
      SortWorstFirst(&*counted);
      KeepOrderedPage(request.offset(), request.limit(), &*counted);
      done(std::move(counted));
    };
    return clients_.CountClients(caller, request.reveal_reasons(), std::move(list), std::move(finish),
                                 suspects);
  }
  if (request.order() != v1::CONFIG_ORDER_UNSPECIFIED)
    KeepOrderedPage(request.offset(), request.limit(), &list);
  if (!request.count_clients()) return done(std::move(list));
  clients_.CountClients(caller, request.reveal_reasons(), std::move(list), std::move(done));
}

void ConfigReads::Describe(const Caller& caller, const v1::DescribeConfigRequest& request,
                           Done<v1::DescribeConfigResponse> done) {
  const bool reveal = request.reveal_reasons();
  if (request.count_clients()) {
    done = [this, caller, reveal,
            done = std::move(done)](absl::StatusOr<v1::DescribeConfigResponse> found) mutable {
      if (!found.ok()) return done(found.status());
      v1::ListConfigsResponse list;
      *list.add_configs() = found->summary();
      clients_.CountClients(caller, reveal, std::move(list),
                            [found = *std::move(found), done = std::move(done)](auto counted) mutable {
                              if (!counted.ok()) return done(counted.status());
                              *found.mutable_summary() = counted->configs(0);
                              done(std::move(found));
                            });
    };
  }
  ReadNamespace<v1::DescribeConfigResponse>(
      caller, request.namespace_(), request.read(), std::move(done),
      [this, caller, reveal](const ConfigNamespace& name_space, v1::DescribeConfigResponse* response) {
        *response->mutable_summary() = ShownSummary(name_space);
        if (name_space.head.current() != 0) {
          const auto record = store_.releases().FreshRecord({name_space.name, name_space.head.current()});
          if (record == nullptr) return store_.WhyMissing(name_space.name, name_space.head.current());
          *response->mutable_current() =
              ShownRelease(store_.releases(), name_space.name, name_space.head, *record);
          if (record->schema_part() != 0 && response->current().schema().empty()) {
            return store_.WhyMissing(name_space.name, record->number());
          }
        }
        response->set_newest(name_space.head.newest());
        response->set_oldest(name_space.head.oldest());
        for (const auto& [draft, entry] : name_space.drafts) {
          *response->add_drafts() = ShownDraft(name_space.name, draft, entry.record, entry.mod_revision);
        }
        *response->mutable_retention() = ShownRetention(name_space.head);
        if (!name_space.head.guard().empty())
          *response->mutable_guard() = ParseGuard(name_space.head.guard());
        const Visible visible = store_.kernel().VisibleTo(caller, internal::CONFIG_READ);
        if (name_space.rolling_out()) {
          *response->mutable_rollout() = rollouts_.Shown(name_space.name, name_space.head, caller, reveal);
        }
        if (const ProtectionFacts facts = protections_.FactsFor(caller, name_space.name);
            !facts.covers.empty())
          *response->mutable_demands() = DemandsOf(facts);
        for (const std::string& child : store_.catalog().ChildrenOf(name_space.name)) {
          if (visible.Config(child)) response->add_children(child);
        }
        return absl::OkStatus();
      });
}

void ConfigReads::History(const Caller& caller, const v1::HistoryRequest& request,
                          Done<v1::HistoryResponse> done) {
  if (absl::Status status = CheckLimit(request.limit(), config_limits::kHistory); !status.ok()) {
    return done(status);
  }
  const ReadOptions& read = request.read();
  ReadNamespace<v1::HistoryResponse>(
      caller, request.namespace_(), read,
      [caller, this, name = request.namespace_(), done = std::move(done)](auto found) mutable {
        if (!found.ok()) return done(found.status());
        FillHistory(caller, name, *std::move(found), std::move(done));
      },
      [request](const ConfigNamespace& name_space, v1::HistoryResponse* response) {
        const internal::ConfigHead& head = name_space.head;
        const uint32_t limit = request.limit() == 0 ? config_limits::kHistoryDefault : request.limit();
        uint64_t number = head.newest();
        if (request.before() != 0) number = std::min(number, request.before() - 1);
        for (; storage::Keeps(head, number); --number) {
          if (static_cast<uint32_t>(response->releases_size()) == limit) {
            response->set_more(true);
            break;
          }
          response->add_releases()->set_number(number);
        }
        return absl::OkStatus();
      });
}

// The releases have their numbers so far. Their records are mostly on the disk.
void ConfigReads::FillHistory(const Caller& caller, const std::string& name, v1::HistoryResponse response,
                              Done<v1::HistoryResponse> done) {
  std::vector<storage::ScanScope> scopes;
  for (const v1::ConfigRelease& release : response.releases()) {
    scopes.push_back({.space = storage::Space::kSystem,
                      .prefix = storage::ConfigReleaseKey(name, release.number()),
                      .single = true});
  }
  store_.records().Read(
      caller, std::move(scopes),
      [this, caller, name, head = store_.catalog().HeadOf(name), response = std::move(response),
       done = std::move(done)](auto records) mutable {
        if (!records.ok()) return done(records.status());
        const absl::Status allowed = rights_.CheckRight(caller, internal::CONFIG_READ, name);
        if (!allowed.ok()) return done(allowed);
        for (int i = 0; i < response.releases_size(); ++i) {
          const auto at = static_cast<size_t>(i);
          internal::ConfigReleaseRecord record;
          if (at >= records->size() || !record.ParseFromString(*(*records)[at].second)) {
            return done(store_.WhyMissing(name, response.releases(i).number()));
          }
          record.clear_schema_part();  // a thousand schemas would be hundreds of megabytes
          *response.mutable_releases(i) = ShownRelease(store_.releases(), name, head, record);
        }
        done(std::move(response));
      });
}

void ConfigReads::GetRelease(const Caller& caller, const v1::GetReleaseRequest& request,
                             Done<v1::GetReleaseResponse> done) {
  ReadNamespace<v1::GetReleaseResponse>(
      caller, request.namespace_(), request.read(), std::move(done),
      [this, caller, mode = SecretModeOf(request), number = request.number()](
          const ConfigNamespace& name_space, v1::GetReleaseResponse* response) {
        const ReleaseName name = {name_space.name, number == 0 ? name_space.head.current() : number};
        const auto record =
            storage::Keeps(name_space.head, name.number) ? store_.releases().FreshRecord(name) : nullptr;
        const auto content = record == nullptr ? nullptr : store_.releases().WithSchema(name);
        if (content == nullptr) return store_.WhyMissing(name.name_space, name.number);
        *response->mutable_release() =
            ShownRelease(store_.releases(), name_space.name, name_space.head, *record);
        content->ForEachItem([&](const v1::ConfigItem& item) { *response->add_items() = item; });
        return secrets_.Show(caller, mode, name_space.name, response->mutable_items());
      });
}

void ConfigReads::ListItems(const Caller& caller, const v1::ListConfigItemsRequest& request,
                            Done<v1::ListConfigItemsResponse> done) {
  if (absl::Status status = CheckItemSearch(request); !status.ok()) return done(status);
  ReadNamespace<v1::ListConfigItemsResponse>(
      caller, request.namespace_(), request.read(), std::move(done),
      [this, request](const ConfigNamespace& name_space, v1::ListConfigItemsResponse* response) {
        response->set_release(name_space.head.current());
        if (response->release() == 0) return absl::OkStatus();
        const ConfigChain chain = store_.catalog().ChainFor(name_space.name, ConfigIdentity());
        const ConfigViewPtr view = views_.Find(chain.Version(), chain.releases);
        const auto own = store_.releases().Content({name_space.name, response->release()});
        if (view == nullptr || own == nullptr) return ConfigIsDamaged();
        SearchItems(request, *view, *own, response);
        return absl::OkStatus();
      });
}

void ConfigReads::Diff(const Caller& caller, const v1::DiffReleasesRequest& request,
                       Done<v1::DiffReleasesResponse> done) {
  ReadNamespace<v1::DiffReleasesResponse>(
      caller, request.namespace_(), request.read(), std::move(done),
      [this, caller, request](const ConfigNamespace& name_space, v1::DiffReleasesResponse* response) {
        const uint64_t to = request.to() == 0 ? name_space.head.current() : request.to();
        const auto content = [&](uint64_t number) {
          return storage::Keeps(name_space.head, number)
                     ? store_.releases().WithSchema({name_space.name, number})
                     : nullptr;
        };
        const auto before = content(request.from());
        if (request.from() != 0 && before == nullptr)
          return store_.WhyMissing(name_space.name, request.from());
        const auto after = content(to);
        if (after == nullptr) return store_.WhyMissing(name_space.name, to);
        response->mutable_diff()->set_from(request.from());
        response->mutable_diff()->set_to(to);
        AddDifference(before.get(), after.get(), response->mutable_diff());
        return secrets_.Show(caller, SecretModeOf(request), name_space.name, response->mutable_diff());
      });
}

void ConfigReads::GetRollout(const Caller& caller, const v1::GetRolloutRequest& request,
                             Done<v1::GetRolloutResponse> done) {
  ReadNamespace<v1::GetRolloutResponse>(
      caller, request.namespace_(), request.read(), std::move(done),
      [this, caller, reveal = request.reveal_reasons()](const ConfigNamespace& name_space,
                                                        v1::GetRolloutResponse* response) {
        if (name_space.head.rollout().id() != 0) {
          *response->mutable_rollout() = rollouts_.Shown(name_space.name, name_space.head, caller, reveal);
        }
        return absl::OkStatus();
      });
}

}  // namespace cairn::server
