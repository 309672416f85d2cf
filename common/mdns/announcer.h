// Announces records by multicast DNS. It follows interfaces as they appear, change their addresses and
// vanish.
//
// Thread safety: the thread that runs the io_context. It borrows the log.

#ifndef CAIRN_COMMON_MDNS_ANNOUNCER_H_
#define CAIRN_COMMON_MDNS_ANNOUNCER_H_

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "boost/asio/io_context.hpp"
#include "boost/asio/steady_timer.hpp"
#include "common/lifetime.h"
#include "common/log.h"
#include "common/mdns/interfaces.h"
#include "common/mdns/responder.h"

namespace cairn::mdns {

class Announcer {
 public:
  // An empty `interface` stands for all. Trouble is logged, and the announcer keeps trying.
  Announcer(boost::asio::io_context& io, Logger& log, std::string interface);
  ~Announcer();

  // See Responder::Set. Goodbyes leave before the call returns, as far as the send rate allows.
  void Set(std::set<Record> records);
  // The same for records that depend on the interface. The announcer keeps the function for new addresses.
  using RecordsOf = std::function<std::set<Record>(const Interface&)>;
  void SetByInterface(RecordsOf records_of);

 private:
  class Link;

  void Tick();
  // Returns what keeps the records from being announced, or an empty text.
  std::string UpdateLinks();

  boost::asio::io_context& io_;
  Logger& log_;
  const std::string interface_;
  RecordsOf records_of_;
  std::map<std::string, std::shared_ptr<Link>> links_;  // by interface
  boost::asio::steady_timer timer_;
  Time next_update_;
  std::string trouble_;
  // A handler may run after the destructor.
  Lifetime lifetime_;
};

}  // namespace cairn::mdns

#endif  // CAIRN_COMMON_MDNS_ANNOUNCER_H_
