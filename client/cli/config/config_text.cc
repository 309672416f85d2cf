#include "client/cli/config/config_text.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "client/cli/config/rollout_syntax.h"
#include "client/cli/config/rollout_text.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

// "rolling-out" for RELEASE_STATE_ROLLING_OUT; "" for the value 0, which says nothing.
std::string EnumName(int value, const std::string& full, std::string_view prefix) {
  if (value == 0 || full.size() <= prefix.size()) return "";
  std::string name = absl::AsciiStrToLower(full.substr(prefix.size()));
  std::replace(name.begin(), name.end(), '_', '-');
  return name;
}

std::string OrDash(const std::string& text) { return text.empty() ? "-" : Cell(text); }

Json CountsToJson(const v1::ConfigClientCounts& clients) {
  Json rejections = Json::array();
  for (const v1::ConfigRejection& rejection : clients.rejections()) {
    rejections.push_back({{"reason", BytesToJson(rejection.reason())},
                          {"clients", rejection.clients()},
                          {"client_id", BytesToJson(rejection.client_id())},
                          {"namespace", rejection.namespace_()}});
  }
  return {{"running", clients.running()},
          {"lagging", clients.lagging()},
          {"rejecting", clients.rejecting()},
          {"silent", clients.silent()},
          {"in_rollout", clients.in_rollout()},
          {"left_after_rejecting", clients.left_after_rejecting()},
          {"needing_restart", clients.needing_restart()},
          {"unhealthy", clients.unhealthy()},
          {"rejected", clients.rejected()},
          {"rejections", std::move(rejections)},
          {"unanswered_members", clients.unanswered_members()}};
}

Json ParentsToJson(const google::protobuf::RepeatedPtrField<v1::ConfigParent>& parents) {
  Json list = Json::array();
  for (const v1::ConfigParent& parent : parents) {
    Json each = {{"namespace", parent.namespace_()}};
    if (parent.release() != 0) each["release"] = parent.release();
    list.push_back(std::move(each));
  }
  return list;
}

void PrintField(std::ostream& out, std::string_view name, const std::string& value) {
  if (value.empty()) return;
  out << name << std::string(name.size() < 11 ? 11 - name.size() : 1, ' ') << value << '\n';
}

}  // namespace

std::string FormatName(v1::ConfigFormat format) {
  return EnumName(format, v1::ConfigFormat_Name(format), "CONFIG_FORMAT_");
}

std::vector<std::string> FormatNames() {
  std::vector<std::string> names;
  for (int value = v1::ConfigFormat_MIN + 1; value <= v1::ConfigFormat_MAX; ++value) {
    names.push_back(FormatName(static_cast<v1::ConfigFormat>(value)));
  }
  return names;
}

v1::ConfigFormat ParseFormat(std::string_view name) {
  for (int value = v1::ConfigFormat_MIN + 1; value <= v1::ConfigFormat_MAX; ++value) {
    const auto format = static_cast<v1::ConfigFormat>(value);
    if (FormatName(format) == name) return format;
  }
  return v1::CONFIG_FORMAT_UNSPECIFIED;
}

std::string StateName(v1::ReleaseState state) {
  return EnumName(state, v1::ReleaseState_Name(state), "RELEASE_STATE_");
}

std::string StateName(v1::RolloutState state) {
  return EnumName(state, v1::RolloutState_Name(state), "ROLLOUT_STATE_");
}

std::string StateName(v1::ConfigClientState state) {
  return EnumName(state, v1::ConfigClientState_Name(state), "CONFIG_CLIENT_STATE_");
}

std::string TimeText(int64_t ms) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S", absl::FromUnixMillis(ms), absl::UTCTimeZone());
}

std::string ParentText(const v1::ConfigParent& parent) {
  return parent.release() == 0 ? parent.namespace_()
                               : absl::StrCat(parent.namespace_(), "@", parent.release());
}

// --- JSON ---

absl::StatusOr<v1::ConfigParent> ParseParent(const std::string& text) {
  v1::ConfigParent parent;
  const size_t at = text.find('@');
  parent.set_namespace_(text.substr(0, at));
  if (at == std::string::npos) return parent;
  uint64_t release = 0;
  const char* const end = text.data() + text.size();
  const auto [stopped, error] = std::from_chars(text.data() + at + 1, end, release);
  if (error != std::errc() || stopped != end || release == 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("parent '", text, "': write NAMESPACE or NAMESPACE@RELEASE"));
  }
  parent.set_release(release);
  return parent;
}

Json ToJson(const v1::ConfigHeader& header) {
  Json json = {{"cluster_id", FormatId(header.cluster_id())},
               {"member_id", FormatId(header.member_id())},
               {"revision", header.revision()}};
  if (header.age_ms() != 0) json["age_ms"] = header.age_ms();
  return json;
}

Json ToJson(const v1::ConfigItem& item) {
  Json json = {{"key", BytesToJson(item.key())}};
  if (item.hidden()) {
    json["hidden"] = true;
  } else {
    if (!item.withheld()) json["value"] = BytesToJson(item.value());
    json["format"] = FormatName(item.format());
  }
  if (item.secret()) json["secret"] = true;
  if (item.withheld()) json["withheld"] = true;
  if (item.release() != 0) json["release"] = item.release();
  if (!item.from().empty()) json["from"] = item.from();
  return json;
}

std::string AuthorText(const v1::ConfigRelease& release) {
  const std::string& remark = release.author_remark();
  if (remark.empty() || remark == release.author()) return release.author();
  // The client has sent this name, by default its Unix user. A bare "(root)" would look like a role.
  return absl::StrCat(release.author(), " (signed \"", remark, "\")");
}

std::string EditorsAndAuthorText(const v1::ConfigRelease& release) {
  const auto& editors = release.editors();
  if (editors.empty() || (editors.size() == 1 && editors[0] == release.author())) return AuthorText(release);
  return absl::StrCat("written by ", absl::StrJoin(editors, ", "), ", released by ", AuthorText(release));
}

Json ToJson(const v1::ConfigRelease& release) {
  Json json = {{"namespace", release.namespace_()},
               {"number", release.number()},
               {"state", StateName(release.state())},
               {"base", release.base()},
               {"author", BytesToJson(release.author())},
               {"comment", BytesToJson(release.comment())},
               {"time_ms", release.time_ms()},
               {"revision", release.revision()},
               {"items", release.items()},
               {"bytes", release.bytes()},
               {"parents", ParentsToJson(release.parents())}};
  if (!release.author_remark().empty()) json["author_remark"] = BytesToJson(release.author_remark());
  if (!release.schema().empty()) json["schema"] = BytesToJson(release.schema());
  if (release.restored() != 0) json["restored"] = release.restored();
  if (release.forced()) json["forced"] = true;
  for (const std::string& editor : release.editors()) json["editors"].push_back(BytesToJson(editor));
  if (release.undo()) json["undo"] = true;
  if (release.has_emergency()) json["emergency"] = BytesToJson(release.emergency());
  return json;
}

std::string RejectionText(const v1::ConfigDraft& draft) {
  const v1::DraftRejection& rejection = draft.rejection();
  return absl::StrCat("turned down", rejection.author().empty() ? "" : " by " + Printable(rejection.author()),
                      ": ", Printable(rejection.reason()));
}

Json ToJson(const v1::ConfigDraft& draft) {
  Json json = {
      {"namespace", draft.namespace_()}, {"draft", draft.draft()},     {"base", draft.base()},
      {"author", draft.author()},        {"time_ms", draft.time_ms()}, {"revision", draft.revision()},
      {"edits", draft.edits()},          {"bytes", draft.bytes()}};
  for (const std::string& editor : draft.editors()) json["editors"].push_back(BytesToJson(editor));
  if (draft.has_comment()) json["comment"] = draft.comment();
  if (const v1::DraftRejection& rejection = draft.rejection(); draft.has_rejection())
    json["rejection"] = {
        {"author", rejection.author()}, {"reason", rejection.reason()}, {"time_ms", rejection.time_ms()}};
  return json;
}

Json ToJson(const v1::ConfigRetention& retention) {
  return {{"releases", retention.releases()}, {"max_age_s", retention.max_age_s()}};
}

Json ToJson(const v1::ConfigSummary& summary) {
  Json json = {{"namespace", summary.namespace_()},
               {"release", summary.release()},
               {"items", summary.items()},
               {"bytes", summary.bytes()},
               {"mod_revision", summary.mod_revision()},
               {"rolling_out", summary.rolling_out()},
               {"drafts", summary.drafts()}};
  if (summary.has_clients()) json["clients"] = CountsToJson(summary.clients());
  return json;
}

Json ToJson(const v1::ConfigDiff& diff) {
  const auto to_json = [](const v1::ConfigItemChange& change) {
    Json each = {{"key", BytesToJson(change.key())}};
    if (change.has_before()) each["before"] = ToJson(change.before());
    if (change.has_after()) each["after"] = ToJson(change.after());
    return each;
  };
  Json json = {{"from", diff.from()}, {"to", diff.to()}, {"items", Json::array()}};
  for (const v1::ConfigItemChange& change : diff.items()) json["items"].push_back(to_json(change));
  for (const v1::ConfigItemChange& change : diff.inherited()) json["inherited"].push_back(to_json(change));
  for (const v1::ConfigItem& item : diff.overridden()) json["overridden"].push_back(ToJson(item));
  json["schema_changed"] = diff.schema_changed();
  json["parents_changed"] = diff.parents_changed();
  if (diff.guard_changed()) json["guard_changed"] = true;
  json["more"] = diff.more();
  return json;
}

Json ToJson(const v1::Rollout& rollout) {
  Json json = {{"id", rollout.id()},         {"namespace", rollout.namespace_()},   {"base", rollout.base()},
               {"target", rollout.target()}, {"state", StateName(rollout.state())}, {"step", rollout.step()},
               {"steps", Json::array()}};
  for (const v1::RolloutStep& step : rollout.plan().steps()) json["steps"].push_back(StepText(step));
  if (rollout.plan().has_guard()) {
    const v1::RolloutGuard& guard = rollout.plan().guard();
    Json each = Json::object();
    if (guard.has_max_rejected()) each["max_rejected"] = guard.max_rejected();
    if (guard.has_max_rejected_percent()) each["max_rejected_percent"] = guard.max_rejected_percent();
    if (guard.min_applied_percent() != 0) {
      each["min_applied_percent"] = guard.min_applied_percent();
      each["within_s"] = guard.within_s();
    }
    json["guard"] = std::move(each);
  }
  json["author"] = BytesToJson(rollout.author());
  json["time_ms"] = rollout.time_ms();
  json["mod_revision"] = rollout.mod_revision();
  if (!rollout.moved_by().empty()) json["moved_by"] = BytesToJson(rollout.moved_by());
  if (!rollout.reason().empty()) json["reason"] = BytesToJson(rollout.reason());
  json["selected"] = rollout.selected();
  json["applied"] = rollout.applied();
  json["rejected"] = rollout.rejected();
  json["gone"] = rollout.gone();
  json["rejections"] = Json::array();
  for (const std::string& rejection : rollout.rejections())
    json["rejections"].push_back(BytesToJson(rejection));
  AddClockAndFaults(rollout, &json);
  return json;
}

Json ToJson(const v1::ConfigClientInfo& client) {
  Json json = {{"member", FormatId(client.member_id())},
               {"namespace", client.namespace_()},
               {"client_id", BytesToJson(client.client_id())},
               {"client_name", BytesToJson(client.client_name())},
               {"peer_address", BytesToJson(client.peer_address())},
               {"version", BytesToJson(client.version())},
               {"release", client.release()}};
  if (const std::string state = StateName(client.state()); !state.empty()) json["state"] = state;
  if (!client.reason().empty()) json["reason"] = BytesToJson(client.reason());
  if (client.needs_restart()) json["needs_restart"] = true;
  if (client.unhealthy()) json["unhealthy"] = true;
  if (client.orphaned()) json["orphaned"] = true;
  json["selected"] = client.selected();
  json["watching_ms"] = client.watching_ms();
  return json;
}

// --- For people ---

std::string ValueCell(const v1::ConfigItem& item) {
  if (item.withheld()) return "(secret)";
  return item.hidden() ? "(hidden)" : Cell(item.value());
}

std::string CountsText(const v1::ConfigClientCounts& clients) {
  std::vector<std::string> parts;
  for (const auto& [count, words] :
       {std::pair(clients.running(), " running"), std::pair(clients.lagging(), " lagging"),
        std::pair(clients.silent(), " silent"), std::pair(clients.in_rollout(), " in the rollout"),
        std::pair(clients.rejecting(), " rejecting"),
        std::pair(clients.left_after_rejecting(), " left after rejecting")}) {
    if (count > 0) parts.push_back(absl::StrCat(count, words));
  }
  std::vector<std::string> notes;
  if (clients.needing_restart() > 0)
    notes.push_back(absl::StrCat(clients.needing_restart(), " needing a restart"));
  if (clients.unhealthy() > 0) notes.push_back(absl::StrCat(clients.unhealthy(), " unhealthy"));
  return absl::StrJoin(parts, ", ") +
         (notes.empty() ? "" : absl::StrCat(" (", absl::StrJoin(notes, ", "), ")"));
}

std::string RejectionText(const std::string& name_space, const v1::ConfigRejection& rejection) {
  return absl::StrCat(rejection.client_id(),
                      rejection.clients() > 1 ? absl::StrCat(" and ", rejection.clients() - 1, " more") : "",
                      rejection.namespace_() == name_space ? "" : " of " + rejection.namespace_(), ": ",
                      rejection.reason().empty() ? "no reason given" : rejection.reason());
}

void PrintItems(std::ostream& out, const std::vector<v1::ConfigItem>& items) {
  const bool inherited = std::any_of(items.begin(), items.end(),
                                     [](const v1::ConfigItem& item) { return !item.from().empty(); });
  if (inherited) {
    Table table({"KEY", "VALUE", "FORMAT", ">RELEASE", "FROM"});
    for (const v1::ConfigItem& item : items) {
      table.Add({Printable(item.key()), ValueCell(item), FormatName(item.format()),
                 absl::StrCat(item.release()), OrDash(item.from())});
    }
    return table.Print(out);
  }
  Table table({"KEY", "VALUE", "FORMAT", ">RELEASE"});
  for (const v1::ConfigItem& item : items) {
    table.Add({Printable(item.key()), ValueCell(item), FormatName(item.format()),
               item.release() == 0 ? "-" : absl::StrCat(item.release())});
  }
  table.Print(out);
}

void PrintRelease(std::ostream& out, const v1::ConfigRelease& release) {
  PrintField(out, "release",
             absl::StrCat(release.number(), " of ", release.namespace_(), ", ", StateName(release.state()),
                          release.forced() ? ", published although it breaks its schema" : "",
                          release.undo() ? ", an undo" : ""));
  PrintField(out, "base", release.base() == 0 ? "none" : absl::StrCat(release.base()));
  if (release.restored() != 0) PrintField(out, "restored", absl::StrCat("release ", release.restored()));
  PrintField(out, "published",
             absl::StrCat(TimeText(release.time_ms()), " UTC by ", OrDash(AuthorText(release)), ", revision ",
                          release.revision()));
  PrintField(out, "editors", Printable(absl::StrJoin(release.editors(), ", ")));
  PrintField(out, "emergency", Printable(release.emergency()));
  PrintField(out, "comment", Printable(release.comment()));
  PrintField(out, "items",
             absl::StrCat(release.items(), ", ", FormatBytes(static_cast<int64_t>(release.bytes()))));
  std::vector<std::string> parents;
  for (const v1::ConfigParent& parent : release.parents()) parents.push_back(ParentText(parent));
  PrintField(out, "parents", absl::StrJoin(parents, " "));
  if (!release.schema().empty()) PrintField(out, "schema", absl::StrCat(release.schema().size(), " bytes"));
}

void PrintRollout(std::ostream& out, const v1::Rollout& rollout) {
  PrintField(out, "rollout",
             absl::StrCat(rollout.id(), " of ", rollout.namespace_(), ", ", StateName(rollout.state())));
  PrintField(out, "release", absl::StrCat(rollout.base(), " → ", rollout.target()));
  PrintField(out, "begun", absl::StrCat(TimeText(rollout.time_ms()), " UTC by ", OrDash(rollout.author())));
  for (int i = 0; i < rollout.plan().steps_size(); ++i) {
    const bool reached = static_cast<uint32_t>(i) <= rollout.step();
    PrintField(out, absl::StrCat("step ", i + 1),
               absl::StrCat(Printable(StepText(rollout.plan().steps(i))), reached ? "" : "  (to come)"));
  }
  if (rollout.plan().bake_s() > 0) {
    PrintField(out, "bake",
               absl::StrCat(
                   absl::FormatDuration(absl::Seconds(rollout.plan().bake_s())), " in each step",
                   rollout.clock_restarts() > 0 ? "; this step began again, because a member was away" : ""));
  }
  const v1::RolloutGuard& guard = rollout.plan().guard();
  std::vector<std::string> rules;
  if (guard.has_max_rejected()) rules.push_back(absl::StrCat("at most ", guard.max_rejected(), " rejected"));
  if (guard.has_max_rejected_percent()) {
    rules.push_back(absl::StrCat("at most ", guard.max_rejected_percent(), " % rejected"));
  }
  if (guard.min_applied_percent() != 0) {
    rules.push_back(
        absl::StrCat(guard.min_applied_percent(), " % applied within ", guard.within_s(), " s of each step"));
  }
  for (std::string& limit : LimitsOnFaults(guard)) rules.push_back(std::move(limit));
  if (rollout.plan().requires_restart()) rules.emplace_back("a restart must prove the release in time");
  PrintField(out, "guard", absl::StrJoin(rules, ", "));
  const bool has_found_none =
      guard.finds_services() && rollout.state() == v1::ROLLOUT_STATE_RUNNING && ServicesText(rollout).empty();
  PrintField(out, "services", has_found_none ? "no client has an instance so far" : ServicesText(rollout));
  PrintField(out, "clients", ProgressText(rollout));
  PrintField(out, "canaries", CanariesText(rollout));
  for (const std::string& line : MetricLines(rollout)) PrintField(out, "metric", line);
  if (rollout.has_deadline_in_s()) {
    PrintField(out, "deadline",
               absl::StrCat("the rollout ", rollout.plan().repair() ? "completes" : "aborts", " in ",
                            RoughTimeText(rollout.deadline_in_s()), ", unless this step ends"));
  }
  for (const std::string& rejection : rollout.rejections()) PrintField(out, "rejected", Cell(rejection));
  for (const std::string& id : rollout.lost_clients()) PrintField(out, "lost", Cell(id));
  for (const std::string& id : rollout.unhealthy_instances()) PrintField(out, "unhealthy", Cell(id));
  if (!rollout.moved_by().empty()) {
    PrintField(out, rollout.state() == v1::ROLLOUT_STATE_RUNNING ? "promoted" : "ended",
               absl::StrCat("by ", Printable(rollout.moved_by())));
  }
  PrintField(out, "reason", WithChild(rollout, rollout.reason()));
  PrintField(out, "next", AdviceOnRollout(rollout));
}

void PrintRestarts(std::ostream& out, const std::string& name_space,
                   const v1::ListConfigClientsResponse& list) {
  for (const v1::ConfigClientInfo& client : list.clients()) {
    PrintField(out, "restart",
               Cell(absl::StrCat(client.client_id(),
                                 client.namespace_() == name_space ? "" : " of " + client.namespace_(),
                                 client.reason().empty() ? "" : ": ", client.reason())));
  }
  if (list.more())
    PrintField(out, "restart", "and others: cairn config clients --needing-restart " + Printable(name_space));
}

std::string ProgressText(const v1::Rollout& rollout) {
  const uint32_t others = rollout.applied() + rollout.rejected() + rollout.gone();
  const uint32_t silent = rollout.selected() > others ? rollout.selected() - others : 0;
  const std::string gone =
      rollout.gone() == 0 ? "" : absl::StrCat(", ", rollout.gone(), " sent the target and gone");
  const std::string where =
      rollout.state() == v1::ROLLOUT_STATE_RUNNING
          ? absl::StrCat("step ", rollout.step() + 1, " of ", rollout.plan().steps_size(), ": ")
          : absl::StrCat(StateName(rollout.state()), ": ");
  const std::string unhealthy =
      rollout.plan().guard().service().empty() ? "" : absl::StrCat(", ", rollout.unhealthy(), " unhealthy");
  const std::string undecided =
      rollout.undecided() == 0 ? "" : absl::StrCat(", ", rollout.undecided(), " just left");
  const std::string clock = ClockText(rollout);
  return absl::StrCat(where, rollout.applied(), " of ", rollout.selected(), " applied, ", rollout.rejected(),
                      " rejected, ", silent, " silent", gone, ", ", rollout.lost(), " lost", undecided,
                      unhealthy, clock.empty() ? "" : "; ", clock, FetchersText(rollout));
}

}  // namespace cairn::client
