// Parses Consul's JSON bodies. The library's own builder compares each name with all earlier names, and
// copies an object's values whenever the object grows.
#include <cstddef>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/api/consul/shared/consul_query.h"

namespace cairn::server {
namespace {

constexpr size_t kMaxJsonFields = 4'096;
constexpr size_t kMaxJsonValues = 40'000;  // A stored Proxy.Config of 64 KiB has fewer.
constexpr size_t kMaxJsonLevels = 100;

class ConsulJsonBuilder final : public ConsulJson::json_sax_t {
 public:
  bool null() override { return Add(nullptr); }
  bool boolean(bool value) override { return Add(value); }
  bool number_integer(number_integer_t value) override { return Add(value); }
  bool number_unsigned(number_unsigned_t value) override { return Add(value); }
  bool number_float(number_float_t value, const string_t& /*text*/) override { return Add(value); }
  bool string(string_t& value) override { return Add(value); }
  bool binary(binary_t& /*value*/) override { return false; }
  bool start_object(size_t /*size*/) override { return Open(); }
  bool start_array(size_t /*size*/) override { return Open(); }

  bool key(string_t& name) override {
    open_.back().names.push_back(name);
    return ++fields_ <= kMaxJsonFields;
  }

  // A name that occurs twice keeps its first place and its last value.
  bool end_object() override {
    Collection closed = Close();
    ConsulJson::object_t members;
    members.reserve(closed.names.size());
    std::unordered_map<std::string, ConsulJson*> places;
    for (size_t i = 0; i < closed.names.size(); ++i) {
      ConsulJson*& place = places[closed.names[i]];
      if (place == nullptr) place = &members.emplace_back(closed.names[i], nullptr).second;
      *place = std::move(closed.values[i]);
    }
    ConsulJson object = ConsulJson::object();
    object.get_ref<ConsulJson::object_t&>().swap(members);
    return Add(std::move(object));
  }

  bool end_array() override { return Add(Close().values); }

  bool parse_error(size_t /*offset*/, const std::string& /*token*/,
                   const ConsulJson::exception& /*error*/) override {
    return false;
  }

  ConsulJson Take() { return std::move(open_.front().values.front()); }

 private:
  struct Collection {
    std::vector<std::string> names;
    ConsulJson::array_t values;
  };

  bool Open() {
    open_.emplace_back();
    return open_.size() - 1 <= kMaxJsonLevels;
  }

  Collection Close() {
    Collection closed = std::move(open_.back());
    open_.pop_back();
    return closed;
  }

  bool Add(ConsulJson value) {
    open_.back().values.push_back(std::move(value));
    return ++values_ <= kMaxJsonValues;
  }

  std::vector<Collection> open_ = std::vector<Collection>(1);  // The first one takes the root.
  size_t fields_ = 0;
  size_t values_ = 0;
};

}  // namespace

ConsulJson ParseConsulJson(const std::string& body) {
  ConsulJsonBuilder builder;
  if (!ConsulJson::sax_parse(body, &builder)) return ConsulJson::value_t::discarded;
  return builder.Take();
}

std::string ConsulJsonLimits() {
  return absl::StrCat("with at most ", kMaxJsonFields, " fields, ", kMaxJsonValues, " values and ",
                      kMaxJsonLevels, " levels");
}

}  // namespace cairn::server
