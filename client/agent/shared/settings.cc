#include "client/agent/shared/settings.h"

#include "google/protobuf/util/message_differencer.h"

namespace cairn::agent {

v1::HttpCheck HttpCheckOf(const CheckConfig& check) {
  v1::HttpCheck http;
  http.set_path(check.path);
  http.set_method(check.method);
  http.set_body(check.body);
  for (const auto& [name, value] : check.headers) {
    v1::HttpHeader* header = http.add_headers();
    header->set_name(name);
    header->set_value(value);
  }
  return http;
}

bool ServiceConfig::operator==(const ServiceConfig& other) const {
  return on_stop == other.on_stop && checks == other.checks && set_state == other.set_state &&
         google::protobuf::util::MessageDifferencer::Equals(instance, other.instance);
}

bool FileConfig::operator==(const FileConfig& other) const {
  return name_space == other.name_space && target == other.target && template_file == other.template_file &&
         template_text == other.template_text && services == other.services && mode == other.mode &&
         debounce == other.debounce && check == other.check && check_timeout == other.check_timeout &&
         reload == other.reload && reload_timeout == other.reload_timeout &&
         google::protobuf::util::MessageDifferencer::Equals(client, other.client);
}

}  // namespace cairn::agent
