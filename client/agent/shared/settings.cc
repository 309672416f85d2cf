#include "client/agent/shared/settings.h"

#include <arpa/inet.h>

#include "client/terminal/service_text.h"
#include "common/names/names.h"
#include "google/protobuf/util/message_differencer.h"

namespace cairn::agent {

v1::HttpCheck HttpCheckOf(const CheckConfig& check) {
  v1::HttpCheck http;
  http.set_path(check.path);
  http.set_tls(check.tls);
  http.set_method(check.method);
  http.set_body(check.body);
  http.set_disable_redirects(check.redirects == CheckConfig::Redirects::kNone);
  for (const auto& [name, value] : check.headers) {
    v1::HttpHeader* header = http.add_headers();
    header->set_name(name);
    header->set_value(value);
  }
  return http;
}

bool ServiceConfig::operator==(const ServiceConfig& other) const {
  return on_stop == other.on_stop && checks == other.checks && set_state == other.set_state &&
         remove_after == other.remove_after && is_from_request == other.is_from_request &&
         google::protobuf::util::MessageDifferencer::Equals(instance, other.instance);
}

v1::Instance WithOwnAddress(v1::Instance instance, const std::string& own_address) {
  if (!instance.address().empty()) return instance;
  const bool has_default_id = instance.id() == client::DefaultId(instance);
  instance.set_address(own_address);
  if (has_default_id) instance.set_id(client::DefaultId(instance));
  return instance;
}

bool IsHost(const std::string& address) {
  const auto is_name = [](const std::string& text) {
    // Names in DNS can begin with an underscore.
    const std::string_view rest = std::string_view(text).substr(text.starts_with('_') ? 1 : 0);
    return !rest.empty() && server::FirstNotPlain(rest, ".-_") == std::string::npos;
  };
  if (address.find(':') == std::string::npos) return is_name(address);
  const size_t percent = address.find('%');
  in6_addr parsed{};
  return inet_pton(AF_INET6, address.substr(0, percent).c_str(), &parsed) == 1 &&
         (percent == std::string::npos || is_name(address.substr(percent + 1)));
}

bool FileConfig::operator==(const FileConfig& other) const {
  return name_space == other.name_space && target == other.target && template_file == other.template_file &&
         template_text == other.template_text && services == other.services && mode == other.mode &&
         in_place == other.in_place && debounce == other.debounce && check == other.check &&
         check_timeout == other.check_timeout && reload == other.reload &&
         reload_timeout == other.reload_timeout && own_service == other.own_service &&
         health_of == other.health_of && start_marker == other.start_marker &&
         google::protobuf::util::MessageDifferencer::Equals(client, other.client);
}

}  // namespace cairn::agent
