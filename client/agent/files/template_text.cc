#include "client/agent/files/template_text.h"

#include <ctemplate/template_cache.h>
#include <ctemplate/template_dictionary_interface.h>
#include <ctemplate/template_emitter.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/agent/files/template_keys.h"
#include "client/agent/files/template_services.h"
#include "client/registry_client.h"

namespace cairn::agent {
namespace {

using ctemplate::TemplateDictionaryInterface;
using ctemplate::TemplateString;

constexpr char kName[] = "template";
constexpr char kItems[] = "CAIRN_ITEMS";
constexpr char kKey[] = "CAIRN_KEY";
constexpr char kValue[] = "CAIRN_VALUE";
constexpr char kNamespace[] = "CAIRN_NAMESPACE";
constexpr char kRelease[] = "CAIRN_RELEASE";
constexpr char kNo[] = "CAIRN_NO_";
constexpr std::string_view kNoServicePrefix = "CAIRN_NO_SERVICE_";

TemplateString Borrow(const std::string& text) { return {text.data(), text.size()}; }

// Keeps what is written, up to the limit.
class BoundedText : public ctemplate::ExpandEmitter {
 public:
  void Emit(char c) override { Emit(&c, 1); }
  void Emit(const std::string& text) override { Emit(text.data(), text.size()); }
  void Emit(const char* text) override { Emit(std::string(text)); }
  void Emit(const char* text, size_t bytes) override {
    full_ = full_ || text_.size() + bytes > TemplateText::kMostBytes;
    if (!full_) text_.append(text, bytes);
  }

  bool full() const { return full_; }
  std::string Take() { return std::move(text_); }

 private:
  std::string text_;
  bool full_ = false;
};

// What a template asks for while it is expanded. What it should not have asked for is noted in problem().
// ctemplate cannot be interrupted. After a problem or at a limit, all sections therefore end and all values
// are empty.
class Values : public TemplateDictionaryInterface {
 public:
  Values(const std::string& name_space, const client::Configuration& configuration,
         std::map<std::string, ServiceSections> services, const std::set<std::string>& unescaped,
         const BoundedText& text)
      : configuration_(configuration),
        services_(std::move(services)),
        unescaped_(unescaped),
        text_(text),
        cairns_{{kNamespace, name_space}, {kRelease, absl::StrCat(configuration.release)}} {
    for (const auto& [key, item] : configuration.items) keys_[MarkerOf(key)].push_back(&key);
  }

  // The first one; empty: there was none.
  const std::string& problem() const { return problem_; }
  std::set<std::string>& warnings() const { return warnings_; }
  bool out_of_steps() const { return steps_ > TemplateText::kMostSteps; }

 protected:
  TemplateString GetValue(const TemplateString& variable) const override {
    return Step(variable.size()) ? Counted(LookUp(variable)) : TemplateString("", 0);
  }

  TemplateString LookUp(const TemplateString& variable) const {
    const std::string name(variable.data(), variable.size());
    if (const auto own = cairns_.find(name); own != cairns_.end()) return Borrow(own->second);
    if (const std::optional<std::string> key = QuotedKeyOf(name)) {
      if (const std::string* value = configuration_.Find(*key)) return Borrow(*value);
      Problem(absl::StrCat("there is no item for {{\"", *key, "\"}}"));
      return {"", 0};
    }
    const auto found = keys_.find(name);
    if (found == keys_.end()) {
      Problem(absl::StrCat("there is no item for {{", name, "}}"));
      return {"", 0};
    }
    if (found->second.size() > 1) {
      Problem(absl::StrCat("{{", name, "}} may be any of ",
                           absl::StrJoin(found->second, ", ", [](std::string* out, const std::string* key) {
                             absl::StrAppend(out, *key);
                           })));
    }
    return Borrow(configuration_.items.at(*found->second.front()).value());
  }

  bool IsUnhiddenSection(const TemplateString& name) const override {
    if (!Step(name.size())) return false;
    const std::string text(name.data(), name.size());
    if (const InstanceList* list = ListOf(text)) return !list->empty();
    if (const ServiceSections* service = ServiceIn(text, kNoServicePrefix)) return service->healthy.empty();
    return absl::StartsWith(text, kNo) ? !HasItem(text.substr(sizeof kNo - 1)) : HasItem(text);
  }
  bool IsHiddenSection(const TemplateString& name) const override {
    return name == TemplateString(kItems) ? !Step(0) || configuration_.items.empty()
                                          : !IsUnhiddenSection(name);
  }

  Iterator* CreateSectionIterator(const TemplateString& section) const override {
    // ctemplate deletes the iterator.
    if (const InstanceList* list = ListOf(std::string(section.data(), section.size()))) {
      return new Instances(*this, *list);
    }
    return new Items(*this, section == TemplateString(kItems));
  }

  // Templates of a release's author must not read this machine's files.
  bool IsHiddenTemplate(const TemplateString& name) const override {
    Problem(
        absl::StrCat("{{>", std::string(name.data(), name.size()), "}}: templates cannot include others"));
    return true;
  }
  const char* GetIncludeTemplateName(const TemplateString& /*variable*/, int /*dictnum*/) const override {
    return "";
  }
  Iterator* CreateTemplateIterator(const TemplateString& /*section*/) const override {
    return new Items(*this, false);
  }
  void DumpToString(std::string* /*out*/, int /*level*/) const override {}

 private:
  // One round of a repeated section. It passes every question to the values outside of the section.
  class Round : public TemplateDictionaryInterface {
   public:
    explicit Round(const Values& outside) : outside_(outside) {}

   protected:
    const Values& outside() const { return outside_; }

    TemplateString GetValue(const TemplateString& variable) const override {
      return outside_.GetValue(variable);
    }
    bool IsUnhiddenSection(const TemplateString& name) const override {
      return outside_.IsUnhiddenSection(name);
    }
    bool IsHiddenSection(const TemplateString& name) const override { return outside_.IsHiddenSection(name); }
    Iterator* CreateSectionIterator(const TemplateString& section) const override {
      return outside_.CreateSectionIterator(section);
    }
    bool IsHiddenTemplate(const TemplateString& name) const override {
      return outside_.IsHiddenTemplate(name);
    }
    const char* GetIncludeTemplateName(const TemplateString& name, int dictnum) const override {
      return outside_.GetIncludeTemplateName(name, dictnum);
    }
    Iterator* CreateTemplateIterator(const TemplateString& name) const override {
      return outside_.CreateTemplateIterator(name);
    }
    void DumpToString(std::string* /*out*/, int /*level*/) const override {}

   private:
    const Values& outside_;
  };

  class OneItem : public Round {
   public:
    using Round::Round;
    void Set(const std::string& key, const std::string& value) {
      key_ = &key;
      value_ = &value;
    }

   protected:
    TemplateString GetValue(const TemplateString& variable) const override {
      if (variable == TemplateString(kKey)) return outside().Counted(Borrow(*key_));
      if (variable == TemplateString(kValue)) return outside().Counted(Borrow(*value_));
      return Round::GetValue(variable);
    }

   private:
    const std::string* key_ = nullptr;
    const std::string* value_ = nullptr;
  };

  class OneInstance : public Round {
   public:
    using Round::Round;
    void Set(const ListedInstance& instance) { instance_ = &instance; }

   protected:
    TemplateString GetValue(const TemplateString& variable) const override {
      const std::string marker(variable.data(), variable.size());
      const std::optional<std::string> value = InstanceValue(*instance_, marker);
      if (!value.has_value()) return Round::GetValue(variable);
      value_ = outside().unescaped_.contains(marker) ? AsOneWord(*value) : *value;
      if (value_ != *value) {
        outside().warnings_.insert(
            absl::StrCat("{{", marker, "}} of ", NameInWarning(*instance_->instance),
                         " has characters that became _: add an escape such as :json_escape, or :none"));
      }
      return outside().Counted(Borrow(value_));
    }
    bool IsHiddenSection(const TemplateString& name) const override {
      const std::optional<bool> shown = InstanceSection(*instance_, std::string(name.data(), name.size()));
      return shown.has_value() ? !outside().Step(name.size()) || !*shown : Round::IsHiddenSection(name);
    }

   private:
    const ListedInstance* instance_ = nullptr;
    mutable std::string value_;  // ctemplate writes a value before it asks for the next one
  };

  class Instances : public Iterator {
   public:
    Instances(const Values& values, const InstanceList& list)
        : values_(values), list_(list), instance_(values) {}
    bool HasNext() const override { return next_ < list_.size() && !values_.Stopped(); }
    const TemplateDictionaryInterface& Next() override {
      values_.Step(0);
      instance_.Set(list_[next_++]);
      return instance_;
    }

   private:
    const Values& values_;
    const InstanceList& list_;
    size_t next_ = 0;
    OneInstance instance_;
  };

  class Items : public Iterator {
   public:
    Items(const Values& values, bool any)
        : values_(values),
          next_(any ? values.configuration_.items.begin() : values.configuration_.items.end()),
          end_(values.configuration_.items.end()),
          item_(values) {}
    bool HasNext() const override { return next_ != end_ && !values_.Stopped(); }
    const TemplateDictionaryInterface& Next() override {
      values_.Step(0);
      item_.Set(next_->first, next_->second.value());
      ++next_;
      return item_;
    }

   private:
    const Values& values_;
    std::map<std::string, v1::ConfigItem>::const_iterator next_;
    const std::map<std::string, v1::ConfigItem>::const_iterator end_;
    OneItem item_;
  };

  bool Stopped() const { return !problem_.empty() || text_.full() || out_of_steps(); }

  // Counts a step that reads `bytes`. Returns whether rendering goes on.
  bool Step(size_t bytes) const {
    constexpr size_t kBytesPerStep = 64;
    steps_ += 1 + bytes / kBytesPerStep;
    return !Stopped();
  }

  // A modifier can turn a long value into a short text, so the text's size does not bound this work.
  TemplateString Counted(const TemplateString& value) const {
    return Step(value.size()) ? value : TemplateString("", 0);
  }

  // Returns nullptr unless `section` is `prefix` followed by the name of a service.
  const ServiceSections* ServiceIn(const std::string& section, std::string_view prefix) const {
    if (!section.starts_with(prefix)) return nullptr;
    const auto found = services_.find(section.substr(prefix.size()));
    return found == services_.end() ? nullptr : &found->second;
  }

  // Returns nullptr unless the section repeats for instances.
  const InstanceList* ListOf(const std::string& section) const {
    if (const ServiceSections* service = ServiceIn(section, kServicePrefix)) return &service->healthy;
    const ServiceSections* service = ServiceIn(section, kActivePrefix);
    return service == nullptr ? nullptr : &service->active;
  }

  bool HasItem(const std::string& name) const {
    const std::optional<std::string> key = QuotedKeyOf(name);
    return key.has_value() ? configuration_.Find(*key) != nullptr : keys_.contains(name);
  }

  void Problem(std::string what) const {
    if (problem_.empty()) problem_ = std::move(what);
  }

  const client::Configuration& configuration_;
  const std::map<std::string, ServiceSections> services_;
  const std::set<std::string>& unescaped_;
  const BoundedText& text_;
  const std::map<std::string, std::string> cairns_;
  std::map<std::string, std::vector<const std::string*>> keys_;  // by marker
  mutable std::string problem_;                                  // ctemplate's interface is const
  mutable std::set<std::string> warnings_;
  mutable size_t steps_ = 0;
};

// Finds the limits that a template exceeds.
class MarkerLimits {
 public:
  void Add(std::string_view marker) {
    if (marker.starts_with('!') || marker.starts_with('=')) return;  // a comment, or new delimiters
    if (marker.starts_with('/') && levels_ > 0) --levels_;
    if (marker.starts_with('#') && ++levels_ > TemplateText::kMostLevels) {
      status_.Update(absl::InvalidArgumentError(
          absl::StrCat("its sections nest more than ", TemplateText::kMostLevels, " deep: make it flatter")));
    }
    if (std::ranges::count(marker, ':') > TemplateText::kMostModifiers) {
      status_.Update(absl::InvalidArgumentError(
          absl::StrCat("a marker has more than ", TemplateText::kMostModifiers, " modifiers: use fewer")));
    }
  }

  const absl::Status& status() const { return status_; }

 private:
  int levels_ = 0;
  absl::Status status_;
};

}  // namespace

class TemplateText::Parsed {
 public:
  void AddMarker(std::string_view marker) {
    const std::string_view name = marker.substr(0, marker.find(':'));
    markers.Add(name);
    if (name == marker && IsFreeText(std::string(name))) unescaped.emplace(name);
    if (!name.starts_with('#')) return;
    for (const std::string_view prefix : {kServicePrefix, kActivePrefix, kNoServicePrefix}) {
      if (!name.substr(1).starts_with(prefix)) continue;
      // ctemplate itself shows the section NAME_separator between two rounds of NAME.
      constexpr std::string_view kSeparator = "_separator";
      const std::string service(name.substr(1 + prefix.size()));
      const bool is_separator = service.ends_with(kSeparator) &&
                                services.contains(service.substr(0, service.size() - kSeparator.size()));
      if (!is_separator) services.insert(service);
    }
  }

  ctemplate::TemplateCache cache;
  std::set<std::string> services;
  std::set<std::string> unescaped;  // the markers with free text that some place prints without a modifier
  InstanceMarkers markers;
};

TemplateText::TemplateText(std::unique_ptr<Parsed> parsed) : parsed_(std::move(parsed)) {}
TemplateText::TemplateText(TemplateText&&) noexcept = default;
TemplateText& TemplateText::operator=(TemplateText&&) noexcept = default;
TemplateText::~TemplateText() = default;

absl::StatusOr<TemplateText> TemplateText::Parse(const std::string& text) {
  auto parsed = std::make_unique<Parsed>();
  MarkerLimits limits;
  const std::string encoded = EncodeQuotedKeys(text, [&](std::string_view marker) {
    limits.Add(marker);
    parsed->AddMarker(marker);
  });
  if (!limits.status().ok()) return limits.status();
  if (!parsed->cache.StringToTemplateCache(kName, Borrow(encoded), ctemplate::DO_NOT_STRIP)) {
    return absl::InvalidArgumentError(
        "it is no template: each {{#NAME}} needs its {{/NAME}}, each {{ its }}; for a text that has these "
        "itself begin with {{=<% %>=}} and write <%NAME%>. Put a key with other characters than ASCII "
        "letters, "
        "digits and _ in double quotes: {{\"db.url\"}}");
  }
  parsed->cache.Freeze();
  return TemplateText(std::move(parsed));
}

const std::set<std::string>& TemplateText::services() const { return parsed_->services; }

bool TemplateText::uses_addresses() const { return parsed_->markers.has_address(); }

absl::StatusOr<std::string> TemplateText::Render(const std::string& name_space,
                                                 const client::Configuration& configuration,
                                                 const ServiceLists& services,
                                                 std::set<std::string>* warnings) const {
  std::set<std::string> noted;
  std::map<std::string, ServiceSections> listed;
  for (const auto& [name, state] : services)
    listed[name] = SectionsOf(name, state->instances, parsed_->markers, &noted);
  BoundedText text;
  const Values values(name_space, configuration, std::move(listed), parsed_->unescaped, text);
  const bool expanded = parsed_->cache.ExpandNoLoad(kName, ctemplate::DO_NOT_STRIP, &values, nullptr, &text);
  if (warnings != nullptr) {
    *warnings = std::move(noted);
    warnings->merge(values.warnings());
  }
  if (!values.problem().empty()) {
    if (name_space.empty()) {
      return absl::FailedPreconditionError(
          absl::StrCat(values.problem(), ": correct the template, or add config: to the file"));
    }
    return absl::FailedPreconditionError(
        absl::StrCat("the template and release ", configuration.release, " do not fit: ", values.problem()));
  }
  if (text.full()) {
    return absl::ResourceExhaustedError(absl::StrCat("the text gets larger than ", kMostBytes >> 20,
                                                     " MiB: is the template as it should be?"));
  }
  if (values.out_of_steps()) {
    return absl::ResourceExhaustedError(absl::StrCat("rendering takes more than ", kMostSteps,
                                                     " steps: nest fewer {{#CAIRN_ITEMS}} sections"));
  }
  if (!expanded) return absl::InternalError("the template could not be expanded");
  return text.Take();
}

}  // namespace cairn::agent
