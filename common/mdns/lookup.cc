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

constexpr int kQueries = 3;
constexpr std::chrono::milliseconds kQueryInterval{250};
constexpr std::chrono::milliseconds kWaitForMore{100};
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
  Lookup(boost::asio::io_context& io, Question question, std::function<void(Found)> done)
      : question_(std::move(question)), done_(std::move(done)), socket_(io), timer_(io) {}

  void Start(const std::string& interface) {
    if (const absl::Status opened = Open(interface); !opened.ok()) return done_(opened);
    AwaitResponse();
    SendQuery();
  }

 private:
  absl::Status Open(const std::string& interface) {
    absl::StatusOr<std::vector<Interface>> interfaces = ListInterfaces(interface);
    if (!interfaces.ok()) return interfaces.status();
    interfaces_ = *std::move(interfaces);
    if (interfaces_.empty())
      return absl::UnavailableError("no interface is up with multicast and an IPv4 address");
    boost::system::error_code error;
    error = socket_.open(udp::v4(), error);
    if (!error) error = socket_.non_blocking(true, error);
    return error ? absl::UnavailableError("cannot open a UDP socket: " + error.message()) : absl::OkStatus();
  }

  void SendQuery() {
    if (queries_left_-- == 0) return Finish();
    const std::string query = WriteQuery(id_, question_);
    for (const Interface& interface : interfaces_) {
      boost::system::error_code error = SendThrough(socket_, interface);
      if (!error) socket_.send_to(boost::asio::buffer(query), Group(), 0, error);
      if (error) send_error_ = absl::StrCat("cannot send through ", interface.name, ": ", error.message());
      has_sent_ = has_sent_ || !error;
    }
    ContinueAfter(kQueryInterval);
  }

  void ContinueAfter(std::chrono::milliseconds pause) {
    timer_.expires_after(pause);
    timer_.async_wait([self = shared_from_this()](const boost::system::error_code& error) {
      if (!error && self->socket_.is_open()) self->SendQuery();
    });
  }

  void AwaitResponse() {
    socket_.async_wait(udp::socket::wait_read,
                       [self = shared_from_this()](const boost::system::error_code& error) {
                         if (error || !self->socket_.is_open()) return;
                         self->ReadResponse();
                         self->AwaitResponse();
                       });
  }

  void ReadResponse() {
    udp::endpoint source;
    boost::system::error_code error;
    const size_t size = socket_.receive_from(boost::asio::buffer(buffer_), source, 0, error);
    if (error || source.port() != kPort || !IsOnLink(source.address().to_v4())) return;
    std::optional<Response> response = ParseResponse({buffer_.data(), size});
    if (!response || response->id != id_) return;
    // A stranger must not direct connections to loopback or to another network.
    std::erase_if(response->records, [this](const Record& record) {
      const std::optional<address_v4> address = AddressInRecord(record);
      return address && !IsOnLink(*address);
    });
    const auto answers = [this](const Record& each) {
      return each.name == question_.name && each.type == question_.type;
    };
    if (std::ranges::none_of(response->records, answers)) return;
    if (found_.empty()) {
      queries_left_ = 0;
      ContinueAfter(kWaitForMore);
    }
    for (Record& record : response->records) {
      if (found_.size() < kMostRecords) found_.insert(std::move(record));
    }
  }

  bool IsOnLink(const address_v4& address) const {
    return std::ranges::any_of(interfaces_, [&](const Interface& each) { return each.Reaches(address); });
  }

  void Finish() {
    boost::system::error_code ignored;
    ignored = socket_.close(ignored);
    done_(has_sent_ ? Found(std::move(found_)) : Found(absl::UnavailableError(send_error_)));
  }

  const Question question_;
  const std::function<void(Found)> done_;
  const uint16_t id_ = static_cast<uint16_t>(std::random_device()());
  udp::socket socket_;
  boost::asio::steady_timer timer_;
  std::vector<Interface> interfaces_;
  int queries_left_ = kQueries;
  bool has_sent_ = false;
  std::string send_error_;
  std::set<Record> found_;
  std::array<char, kLargestPacketBytes + 1> buffer_{};
};

}  // namespace

void LookUp(boost::asio::io_context& io, Question question, const std::string& interface,
            std::function<void(Found)> done) {
  boost::asio::post(io, [lookup = std::make_shared<Lookup>(io, std::move(question), std::move(done)),
                         interface] { lookup->Start(interface); });
}

Found LookUpAndWait(Question question) {
  Found found;
  // Asio throws if the process has no free file descriptor.
  try {
    boost::asio::io_context io;
    LookUp(io, std::move(question), "", [&found](Found result) { found = std::move(result); });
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
