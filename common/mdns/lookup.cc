#include "common/mdns/lookup.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <random>
#include <utility>

#include "absl/strings/str_cat.h"
#include "boost/asio/ip/udp.hpp"
#include "boost/asio/post.hpp"
#include "boost/asio/steady_timer.hpp"
#include "common/mdns/group.h"
#include "common/mdns/interfaces.h"

namespace cairn::mdns {
namespace {

using boost::asio::ip::address_v4;
using boost::asio::ip::udp;
using std::chrono::milliseconds;

// The pause after each query. A wireless network holds multicast back for some hundred milliseconds, and a
// responder repeats a multicast answer only after a second.
constexpr std::array kQueryPauses = {milliseconds(250), milliseconds(250), milliseconds(500),
                                     milliseconds(500)};
constexpr milliseconds kWaitForMore{100};
constexpr size_t kMostRecords = 256;

std::optional<address_v4> AddressInRecord(const Record& record) {
  address_v4::bytes_type bytes{};
  if (record.type != DnsType::kA || record.data.size() != bytes.size()) return std::nullopt;
  std::ranges::copy(record.data, bytes.begin());
  return address_v4(bytes);
}

std::vector<Record> Matching(const std::set<Record>& records, const std::string& name, DnsType type) {
  const auto first = records.lower_bound({name, type, ""});
  return {first, std::find_if(first, records.end(),
                              [&](const Record& each) { return each.name != name || each.type != type; })};
}

void AddTextFields(std::string_view data, std::map<std::string, std::string>& fields) {
  while (!data.empty()) {
    const std::string_view field = data.substr(1, static_cast<uint8_t>(data[0]));
    data.remove_prefix(1 + field.size());
    const size_t equals = field.find('=');
    if (equals != std::string_view::npos) fields.emplace(field.substr(0, equals), field.substr(equals + 1));
  }
}

class Lookup : public std::enable_shared_from_this<Lookup> {
 public:
  Lookup(boost::asio::io_context& io, Question question, LookupOptions options,
         std::function<void(Found)> done)
      : question_(std::move(question)),
        options_(std::move(options)),
        done_(std::move(done)),
        own_port_(io),
        group_port_(io),
        timer_(io) {}

  void Start() {
    if (const absl::Status opened = Open(); !opened.ok()) return done_(opened);
    AwaitResponse(own_port_);
    if (group_port_.is_open()) AwaitResponse(group_port_);
    Step();
  }

 private:
  absl::Status Open() {
    absl::StatusOr<std::vector<Interface>> interfaces = ListInterfaces(options_.interface);
    if (!interfaces.ok()) return interfaces.status();
    interfaces_ = *std::move(interfaces);
    if (interfaces_.empty()) return absl::UnavailableError(NoInterfaceText(options_.interface));
    boost::system::error_code error;
    error = own_port_.open(udp::v4(), error);
    if (!error) error = own_port_.non_blocking(true, error);
    if (error) return absl::UnavailableError("cannot open a UDP socket: " + error.message());
    // Another program may have port 5353 for itself. Unicast answers still arrive then.
    if (BindToGroup(group_port_)) error = group_port_.close(error);
    for (const Interface& interface : interfaces_) {
      if (group_port_.is_open()) error = JoinGroup(group_port_, interface);
    }
    return absl::OkStatus();
  }

  void Step() {
    if (has_enough_ || steps_ == kQueryPauses.size()) return Finish();
    if (steps_ == 0 || options_.repeats) {
      SendQuery(own_port_, id_);
      if (group_port_.is_open()) SendQuery(group_port_, /*id=*/0);
    }
    ContinueAfter(kQueryPauses[steps_++]);
  }

  void SendQuery(udp::socket& socket, uint16_t id) {
    const std::string query = WriteQuery(id, question_);
    for (const Interface& interface : interfaces_) {
      boost::system::error_code error = SendThrough(socket, interface);
      if (!error) socket.send_to(boost::asio::buffer(query), Group(), 0, error);
      if (error) send_error_ = absl::StrCat("cannot send through ", interface.name, ": ", error.message());
      has_sent_ = has_sent_ || !error;
    }
  }

  void ContinueAfter(milliseconds pause) {
    timer_.expires_after(pause);
    timer_.async_wait([self = shared_from_this()](const boost::system::error_code& error) {
      if (!error && self->own_port_.is_open()) self->Step();
    });
  }

  void AwaitResponse(udp::socket& socket) {
    socket.async_wait(udp::socket::wait_read,
                      [self = shared_from_this(), &socket](const boost::system::error_code& error) {
                        if (error || !socket.is_open()) return;
                        self->ReadResponse(socket);
                        self->AwaitResponse(socket);
                      });
  }

  void ReadResponse(udp::socket& socket) {
    udp::endpoint source;
    boost::system::error_code error;
    const size_t size = socket.receive_from(boost::asio::buffer(buffer_), source, 0, error);
    if (error || source.port() != kPort || !IsOnLink(source.address().to_v4())) return;
    std::optional<Response> response = ParseResponse({buffer_.data(), size});
    // A multicast answer counts whoever has asked for it.
    if (!response || (&socket == &own_port_ && response->id != id_)) return;
    // A stranger must not direct connections to loopback or to another network.
    std::erase_if(response->records, [this](const Record& record) {
      const std::optional<address_v4> address = AddressInRecord(record);
      return address && !IsOnLink(*address);
    });
    const auto answers = [this](const Record& each) {
      return each.name == question_.name && each.type == question_.type;
    };
    if (std::ranges::none_of(response->records, answers)) return;
    const size_t known = found_.size();
    for (Record& record : response->records) {
      if (found_.size() < kMostRecords) found_.insert(std::move(record));
    }
    if (has_enough_ || found_.size() == known) return;
    has_enough_ = options_.is_enough == nullptr || options_.is_enough(found_);
    if (has_enough_) ContinueAfter(kWaitForMore);
  }

  bool IsOnLink(const address_v4& address) const {
    return std::ranges::any_of(interfaces_, [&](const Interface& each) { return each.Reaches(address); });
  }

  void Finish() {
    boost::system::error_code ignored;
    ignored = own_port_.close(ignored);
    ignored = group_port_.close(ignored);
    done_(has_sent_ ? Found(std::move(found_)) : Found(absl::UnavailableError(send_error_)));
  }

  const Question question_;
  const LookupOptions options_;
  const std::function<void(Found)> done_;
  const uint16_t id_ = static_cast<uint16_t>(std::random_device()());
  udp::socket own_port_;
  udp::socket group_port_;
  boost::asio::steady_timer timer_;
  std::vector<Interface> interfaces_;
  size_t steps_ = 0;
  bool has_enough_ = false;
  bool has_sent_ = false;
  std::string send_error_;
  std::set<Record> found_;
  std::array<char, kLargestPacketBytes + 1> buffer_{};
};

}  // namespace

void LookUp(boost::asio::io_context& io, Question question, LookupOptions options,
            std::function<void(Found)> done) {
  auto lookup = std::make_shared<Lookup>(io, std::move(question), std::move(options), std::move(done));
  boost::asio::post(io, [lookup = std::move(lookup)] { lookup->Start(); });
}

Found LookUpAndWait(Question question, LookupOptions options) {
  Found found;
  // Asio throws if the process has no free file descriptor.
  try {
    boost::asio::io_context io;
    LookUp(io, std::move(question), std::move(options),
           [&found](Found result) { found = std::move(result); });
    io.run();
  } catch (const boost::system::system_error& error) {
    return absl::UnavailableError(error.what());
  }
  return found;
}

std::vector<address_v4> AddressesOf(const std::set<Record>& records, const std::string& name) {
  std::vector<address_v4> addresses;
  for (const Record& record : Matching(records, name, DnsType::kA)) {
    if (const std::optional<address_v4> address = AddressInRecord(record)) addresses.push_back(*address);
  }
  return addresses;
}

std::vector<Instance> InstancesOf(const std::set<Record>& records, const std::string& service) {
  std::vector<Instance> instances;
  for (const Record& pointer : Matching(records, service, DnsType::kPtr)) {
    std::map<std::string, std::string> text;
    for (const Record& record : Matching(records, pointer.data, DnsType::kTxt))
      AddTextFields(record.data, text);
    for (const Record& record : Matching(records, pointer.data, DnsType::kSrv)) {
      if (record.data.size() <= kSrvTargetAt) continue;
      const int port = static_cast<uint8_t>(record.data[kSrvPortAt]) << 8 |
                       static_cast<uint8_t>(record.data[kSrvPortAt + 1]);
      instances.push_back({record.data.substr(kSrvTargetAt), static_cast<uint16_t>(port), text});
    }
  }
  return instances;
}

}  // namespace cairn::mdns
