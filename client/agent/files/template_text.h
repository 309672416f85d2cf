// The text of a file, made of a template and a configuration. The template language is ctemplate's:
//
//   listen = {{port}}
//   {{#tls_cert}}certificate = {{tls_cert}}
//   {{/tls_cert}}{{#CAIRN_ITEMS}}{{CAIRN_KEY}}={{CAIRN_VALUE:json_escape}}
//   {{/CAIRN_ITEMS}}
//
// {{NAME}} is the value of the item whose key is NAME, every character of the key but letters, digits and `_`
// written as `_`. {{#NAME}}…{{/NAME}} is there when the item is, {{#CAIRN_NO_NAME}}… when it is not.
// A key in double quotes, such as {{"servers[0].url"}}, can replace NAME and means exactly that key.
// CAIRN_NAMESPACE, CAIRN_RELEASE and, for each item, CAIRN_ITEMS with CAIRN_KEY and CAIRN_VALUE are cairn's.
// {{#CAIRN_SERVICE_web}} repeats for each healthy instance, and {{#CAIRN_ACTIVE_web}} for those that get
// calls. template_services.h has the values within them.
//
// Thread safety: const methods from any thread.
#ifndef CAIRN_CLIENT_AGENT_FILES_TEMPLATE_TEXT_H_
#define CAIRN_CLIENT_AGENT_FILES_TEMPLATE_TEXT_H_

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "client/config_follower.h"
#include "client/service_resolver.h"

namespace cairn::agent {

// The instances of services in any state, by the name that follows CAIRN_SERVICE_.
using ServiceLists = std::map<std::string, std::shared_ptr<const client::ServiceState>>;

class TemplateText {
 public:
  // A text that is larger is refused: no service reads that, but a faulty template writes it.
  static constexpr size_t kMostBytes = 64 << 20;
  // A step is one marker that is looked up, one round of a section, or 64 bytes of a name or a value.
  static constexpr size_t kMostSteps = 10'000'000;
  // ctemplate recurses for each section within a section.
  static constexpr int kMostLevels = 100;
  // Each modifier of a marker can double the value.
  static constexpr int kMostModifiers = 4;

  // INVALID_ARGUMENT: it exceeds a limit, or is no template. ctemplate writes the details to standard error.
  static absl::StatusOr<TemplateText> Parse(const std::string& text);

  TemplateText(TemplateText&&) noexcept;
  TemplateText& operator=(TemplateText&&) noexcept;
  ~TemplateText();

  // FAILED_PRECONDITION: it uses an item that there is not, or a name that two keys have; or it includes
  // another template, which is not offered. RESOURCE_EXHAUSTED: it gets too large or takes too many steps.
  // `warnings` gets a sentence for each instance that is left out or not printed as it was registered.
  absl::StatusOr<std::string> Render(const std::string& name_space,
                                     const client::Configuration& configuration,
                                     const ServiceLists& services = {},
                                     std::set<std::string>* warnings = nullptr) const;

  // The names that follow CAIRN_SERVICE_ or CAIRN_ACTIVE_ in the template's sections.
  const std::set<std::string>& services() const;
  // True if the template has a marker for an instance's address.
  bool uses_addresses() const;

 private:
  class Parsed;
  explicit TemplateText(std::unique_ptr<Parsed> parsed);

  std::unique_ptr<Parsed> parsed_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_FILES_TEMPLATE_TEXT_H_
