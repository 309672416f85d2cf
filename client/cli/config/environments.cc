#include "client/cli/config/environments.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/arguments.h"
#include "client/cli/config/config_diff.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/stored_items.h"
#include "client/cli/positional_list.h"
#include "client/terminal/runs.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

// Returns true for two withheld secrets of one format, although their values may differ.
bool LookAlike(const v1::ConfigItem& a, const v1::ConfigItem& b) {
  return a.value() == b.value() && a.format() == b.format() && a.hidden() == b.hidden() &&
         a.secret() == b.secret() && a.withheld() == b.withheld() &&
         std::ranges::equal(a.literal_dots(), b.literal_dots());
}

const v1::ConfigItem* ItemOf(const StoredItems& stored, const std::string& key) {
  const auto found = stored.items.find(key);
  return found == stored.items.end() ? nullptr : &found->second;
}

std::set<std::string> KeysOfBoth(const StoredItems& a, const StoredItems& b) {
  std::set<std::string> keys;
  for (const auto& [key, item] : a.items) keys.insert(key);
  for (const auto& [key, item] : b.items) keys.insert(key);
  return keys;
}

absl::StatusOr<StoredItems> Existing(absl::StatusOr<StoredItems> stored, const std::string& name_space) {
  if (stored.ok() && stored->release == 0) return NoSuchConfiguration(name_space);
  return stored;
}

// Adds the keys of secrets that both sides withhold to `not_compared`.
v1::ConfigDiff DiffOfNamespaces(const StoredItems& first, const StoredItems& second,
                                std::vector<std::string>* not_compared) {
  v1::ConfigDiff diff;
  diff.set_from(first.release);
  diff.set_to(second.release);
  for (const std::string& key : KeysOfBoth(first, second)) {
    const v1::ConfigItem* before = ItemOf(first, key);
    const v1::ConfigItem* after = ItemOf(second, key);
    if (before != nullptr && after != nullptr && LookAlike(*before, *after)) {
      if (before->withheld()) not_compared->push_back(key);
      continue;
    }
    v1::ConfigItemChange* change = diff.add_items();
    change->set_key(key);
    if (before != nullptr) *change->mutable_before() = *before;
    if (after != nullptr) *change->mutable_after() = *after;
  }
  diff.set_schema_changed(first.details.schema() != second.details.schema());
  diff.set_parents_changed(!std::ranges::equal(first.details.parents(), second.details.parents(),
                                               [](const v1::ConfigParent& a, const v1::ConfigParent& b) {
                                                 return a.namespace_() == b.namespace_() &&
                                                        a.release() == b.release();
                                               }));
  return diff;
}

struct CopyArguments {
  std::string source, prefix;
  std::vector<std::string> keys;
  EditArguments edit;
  uint64_t release = 0;
  bool replace = false, with_secrets = false;
};

bool HasSecretAt(const StoredItems& stored, const std::string& key) {
  const v1::ConfigItem* item = ItemOf(stored, key);
  return item != nullptr && item->secret();
}

struct CopyPlan {
  v1::ConfigEdit edit;
  std::vector<std::string> skipped_secrets;
};

v1::ConfigItem ItemToSend(const v1::ConfigItem& item) {
  v1::ConfigItem copy;
  copy.set_key(item.key());
  copy.set_value(item.value());
  copy.set_format(item.format());
  copy.set_hidden(item.hidden());
  *copy.mutable_literal_dots() = item.literal_dots();
  // Without the field, an item that replaces a secret stays a secret.
  if (item.secret()) copy.set_secret(true);
  return copy;
}

// Each environment usually has its own passwords. So a key that is a secret on either side needs
// --with-secrets.
// `effective` has the target's items with those of its parents.
absl::StatusOr<CopyPlan> PlanCopy(const StoredItems& source, const StoredItems& target,
                                  const StoredItems& effective, const CopyArguments& arguments) {
  const bool is_named = !arguments.keys.empty();
  const std::set<std::string> keys =
      is_named ? std::set(arguments.keys.begin(), arguments.keys.end()) : KeysOfBoth(source, target);
  CopyPlan plan;
  for (const std::string& key : keys) {
    if (!key.starts_with(arguments.prefix)) continue;
    const v1::ConfigItem* item = ItemOf(source, key);
    const v1::ConfigItem* old = ItemOf(target, key);
    if (item == nullptr && is_named) {
      return absl::NotFoundError(absl::StrCat(arguments.source, " has no item ", Printable(key),
                                              " of its own: see cairn config get --own ", arguments.source));
    }
    if (item == nullptr && !arguments.replace) continue;
    const bool is_secret =
        HasSecretAt(source, key) || HasSecretAt(target, key) || HasSecretAt(effective, key);
    if (is_secret && !arguments.with_secrets) {
      if (is_named) {
        return absl::FailedPreconditionError(
            absl::StrCat(Printable(key), " is a secret: add --with-secrets to copy it"));
      }
      plan.skipped_secrets.push_back(key);
    } else if (item == nullptr) {
      plan.edit.add_remove(key);
    } else if (old == nullptr || !LookAlike(*item, *old)) {
      *plan.edit.add_set() = ItemToSend(*item);
    }
  }
  return plan;
}

int CopyItems(Session& session, const CopyArguments& arguments) {
  ConfigClient config(session.client());
  const absl::StatusOr<StoredItems> source = Existing(
      ReadRelease(config, arguments.source, arguments.release, arguments.with_secrets), arguments.source);
  if (!source.ok()) return session.FailOrNo(source.status());
  const absl::StatusOr<StoredItems> target = ReadEditTarget(config, arguments.edit);
  if (!target.ok()) return session.Fail(target.status());
  const absl::StatusOr<StoredItems> effective =
      ReadEffective(config, arguments.edit.publication.name_space, {}, /*reveal=*/false);
  if (!effective.ok()) return session.Fail(effective.status());
  const absl::StatusOr<CopyPlan> plan = PlanCopy(*source, *target, *effective, arguments);
  if (!plan.ok()) return session.FailOrNo(plan.status());
  if (!plan->skipped_secrets.empty()) {
    session.Note(absl::StrCat("these secrets are left alone unless you add --with-secrets: ",
                              Printable(absl::StrJoin(plan->skipped_secrets, " "))));
  }

  EditArguments edit = arguments.edit;
  PublicationArguments& publication = edit.publication;
  if (edit.draft.empty() && plan->edit.set().empty() && plan->edit.remove().empty())
    return PrintUnchanged(session, *target, "nothing to copy: no selected item differs", publication.dry_run);
  if (publication.comment.empty())
    publication.comment = absl::StrCat("copied from ", arguments.source, ", release ", source->release);
  return ApplyEdit(session, edit, *target, plan->edit);
}

}  // namespace

int CompareNamespaces(Session& session, const NamespaceComparison& comparison) {
  ConfigClient config(session.client());
  const auto read = [&](const std::string& name_space) {
    return Existing(comparison.effective ? ReadEffective(config, name_space, {}, comparison.reveal)
                                         : ReadRelease(config, name_space, 0, comparison.reveal),
                    name_space);
  };
  const absl::StatusOr<StoredItems> first = read(comparison.first);
  if (!first.ok()) return session.FailOrNo(first.status());
  const absl::StatusOr<StoredItems> second = read(comparison.second);
  if (!second.ok()) return session.FailOrNo(second.status());
  std::vector<std::string> not_compared;
  const v1::ConfigDiff diff = DiffOfNamespaces(*first, *second, &not_compared);
  if (session.json()) {
    session.PrintJson({{"header", second->header}, {"diff", ToJson(diff)}, {"not_compared", not_compared}});
    return kExitOk;
  }
  session.out() << Printable(comparison.first) << " (release " << diff.from() << ") → "
                << Printable(comparison.second) << " (release " << diff.to() << ")\n";
  PrintDiff(session.out(), diff, session.colours());
  if (!not_compared.empty()) {
    session.Note(absl::StrCat("these secrets are not compared unless you add --reveal: ",
                              Printable(absl::StrJoin(not_compared, " "))));
  }
  return kExitOk;
}

void AddConfigCopy(CLI::App& config, Action* action) {
  auto arguments = std::make_shared<CopyArguments>();
  CLI::App* command = config.add_subcommand("copy", "Copy items to another namespace, as one release");
  command->footer(
      "The target keeps its own parents and schema.\n\n"
      "Examples:\n"
      "  cairn config copy acme/staging/shop acme/prod/shop --dry-run\n"
      "  cairn config copy acme/staging/shop acme/prod/shop port limits\n"
      "  cairn config copy acme/staging/shop acme/prod/shop --prefix features. --replace\n"
      "  cairn config copy acme/staging/shop acme/prod/shop --draft next");
  command->add_option("source", arguments->source, "The namespace to copy from")->required();
  command->add_option("target", arguments->edit.publication.name_space, "The namespace to copy to")
      ->required();
  CLI::Option* keys = AddPositionalList(*command, "key", &arguments->keys, "Only these keys");
  command->add_option("--prefix", arguments->prefix, "Only keys with this prefix")->excludes(keys);
  command->add_option("--release", arguments->release, "The source's release; the current one when left out")
      ->check(IsPositive());
  command
      ->add_flag("--replace", arguments->replace,
                 "Also remove the target's items (with the prefix) that the source lacks")
      ->excludes(keys);
  command->add_flag("--with-secrets", arguments->with_secrets,
                    "Also copy, overwrite and remove secrets; needs the right to reveal those of the source");
  AddEdit(*command, &arguments->edit);
  Runs(command, action, arguments, CopyItems);
}

}  // namespace cairn::client
