#include "client/agent/host/list_rules.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace cairn::agent {
namespace {

using internal::HostCheck;
using internal::HostList;
using internal::HostService;

template <typename Message, typename Test>
void EraseWhere(google::protobuf::RepeatedPtrField<Message>* all, Test test) {
  all->erase(std::remove_if(all->begin(), all->end(), test), all->end());
}

bool HasSameName(const HostService& a, const HostService& b) {
  return a.id() == b.id() && a.name() == b.name();
}

HostService& FindOrAdd(HostList& list, const HostService& named) {
  if (HostService* found = FindListed(list, named)) return *found;
  HostService& added = *list.add_services();
  added.set_id(named.id());
  added.set_name(named.name());
  return added;
}

void Define(const HostService& defined, const ChangeSource& source, HostList& list) {
  HostService& service = FindOrAdd(list, defined);
  if (!defined.definition().empty()) {
    service.set_stamp(defined.stamp());
    service.set_definition(defined.definition());
  }
  if (!defined.definition().empty() && !source.is_repair) {
    service.set_login(source.login);
    service.set_file(source.file);
    EraseWhere(list.mutable_removals(), [&](const auto& removal) { return removal.id() == defined.id(); });
  }
  for (HostCheck check : defined.checks()) {
    auto& checks = *service.mutable_checks();
    const auto former = std::ranges::find(checks, check.id(), &HostCheck::id);
    const bool keeps_source = source.is_repair && former != checks.end();
    check.set_login(keeps_source ? former->login() : source.login);
    check.set_file(keeps_source ? former->file() : source.file);
    if (keeps_source) {
      *check.mutable_command() = former->command();
    } else if (source.has_script == nullptr || !source.has_script(check)) {
      check.clear_command();
    }
    (former != checks.end() ? *former : *checks.Add()) = std::move(check);
  }
}

void DropEmptyNode(HostList& list) {
  EraseWhere(list.mutable_services(),
             [](const HostService& one) { return one.id().empty() && one.checks().empty(); });
}

}  // namespace

HostService* FindListed(HostList& list, const HostService& named) {
  auto& all = *list.mutable_services();
  const auto found = std::ranges::find_if(all, std::bind_front(HasSameName, std::cref(named)));
  return found == all.end() ? nullptr : &*found;
}

void ForgetListed(const HostService& named, HostList& list) {
  EraseWhere(list.mutable_services(), std::bind_front(HasSameName, std::cref(named)));
}

void ApplyChange(const internal::HostChange& change, const ChangeSource& source, HostList& list) {
  if (change.has_defined()) Define(change.defined(), source, list);
  const auto present_form = [&change](const HostService& listed) {
    return std::ranges::find_if(change.present(), std::bind_front(HasSameName, std::cref(listed)));
  };
  for (HostService& listed : *list.mutable_services()) {
    const auto present = present_form(listed);
    if (present == change.present().end()) continue;
    listed.set_generation(present->generation());
    EraseWhere(listed.mutable_checks(), [&](const HostCheck& check) {
      // A repair sends single checks one after another.
      if (source.is_repair && !check.definition().empty()) return false;
      return std::ranges::count(present->checks(), check.stamp(), &HostCheck::stamp) == 0;
    });
  }
  // An adopted service has another owner, so only a comparison can tell that it is gone.
  EraseWhere(list.mutable_services(), [&](const HostService& listed) {
    return listed.id() == change.id() && (listed.id().empty() || !listed.definition().empty()) &&
           present_form(listed) == change.present().end();
  });
  DropEmptyNode(list);
}

void ApplyAdvice(const internal::HostAdvice& advice, HostList& list) {
  if (list.adopts()) {
    list.set_adopts(false);
    *list.mutable_adopted() = advice.adopted();
    *list.mutable_left() = advice.left();
  }
  EraseWhere(list.mutable_services(), [&advice](const HostService& listed) {
    const auto is_meant = std::bind_front(HasSameName, std::cref(listed));
    const bool can_be_sent =
        !listed.definition().empty() || std::ranges::any_of(listed.checks(), [](const HostCheck& check) {
          return !check.definition().empty();
        });
    return std::ranges::any_of(advice.released(), is_meant) ||
           (!can_be_sent && std::ranges::any_of(advice.missing(), is_meant));
  });
  for (const HostService& adopted : advice.adopted_checks()) Define(adopted, {}, list);
}

void ForgetDefinitions(const std::function<bool(const std::string&, const std::string&)>& is_gone,
                       HostList& list) {
  const auto was_defined = [&is_gone](const auto& one) {
    return !one.file().empty() && is_gone(one.file(), one.stamp());
  };
  EraseWhere(list.mutable_services(), was_defined);
  for (HostService& service : *list.mutable_services()) EraseWhere(service.mutable_checks(), was_defined);
  DropEmptyNode(list);
}

bool HasAllStamps(const HostList& list, const internal::HostDefinition& definition) {
  return std::ranges::all_of(definition.stamps(), [&](const std::string& stamp) {
    const auto is_meant = [&](const auto& one) {
      return one.stamp() == stamp && one.file() == definition.file();
    };
    return std::ranges::any_of(list.services(), [&is_meant](const HostService& service) {
      return is_meant(service) || std::ranges::any_of(service.checks(), is_meant);
    });
  });
}

HostList SummaryOf(const HostList& list) {
  HostList summary;
  summary.set_secret(list.secret());
  summary.set_adopts(list.adopts());
  *summary.mutable_adopted() = list.adopted();
  *summary.mutable_left() = list.left();
  for (const HostService& service : list.services()) {
    if (std::ranges::count(list.removals(), service.id(), &internal::HostRemoval::id) > 0) continue;
    HostService& named = *summary.add_services();
    named.set_id(service.id());
    named.set_name(service.name());
    named.set_stamp(service.stamp());
    named.set_generation(service.generation());
    for (const HostCheck& check : service.checks()) {
      HostCheck& stamped = *named.add_checks();
      stamped.set_stamp(check.stamp());
      if (check.run().remove_after_s() != 0)
        stamped.mutable_run()->set_remove_after_s(check.run().remove_after_s());
    }
  }
  return summary;
}

std::string RegistrationOf(const HostService& service) {
  std::vector<std::string> checks;
  for (const HostCheck& check : service.checks()) {
    if (!check.definition().empty()) checks.push_back(check.definition());
  }
  const std::string& object = service.definition();
  return absl::StrCat(object.substr(0, object.size() - 1), R"(,"Checks":[)", absl::StrJoin(checks, ","),
                      "]}");
}

}  // namespace cairn::agent
