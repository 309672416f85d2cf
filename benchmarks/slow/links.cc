// slow-links MICROSECONDS FROM:TO...
//
// Relays each loopback port FROM to port TO, and delays the bytes in both directions. Many kernels lack
// netem, which would also need root. Prints "ready" once it listens, and runs until it is killed.
#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <deque>
#include <exception>
#include <iostream>
#include <list>
#include <memory>
#include <string>
#include <utility>

namespace {

namespace asio = boost::asio;
using Tcp = asio::ip::tcp;
using Clock = std::chrono::steady_clock;
using Error = boost::system::error_code;
using SharedSocket = std::shared_ptr<Tcp::socket>;

// One direction of a connection. The queue has no limit, like a link with a large window.
class Direction : public std::enable_shared_from_this<Direction> {
 public:
  Direction(SharedSocket from, SharedSocket to, Clock::duration delay)
      : from_(std::move(from)), to_(std::move(to)), delay_(delay), timer_(from_->get_executor()) {}

  void Read() {
    from_->async_read_some(
        asio::buffer(buffer_), [self = shared_from_this()](const Error& error, size_t bytes) {
          self->queue_.push_back({Clock::now() + self->delay_, std::string(self->buffer_.data(), bytes)});
          if (self->queue_.size() == 1) self->WaitForFirst();
          if (!error) self->Read();
        });
  }

 private:
  struct Piece {
    Clock::time_point due;
    std::string bytes;  // Empty: the sender has closed.
  };

  void WaitForFirst() {
    timer_.expires_at(queue_.front().due);
    timer_.async_wait([self = shared_from_this()](const Error&) { self->WriteFirst(); });
  }

  void WriteFirst() {
    if (queue_.front().bytes.empty()) return Close();
    asio::async_write(*to_, asio::buffer(queue_.front().bytes),
                      [self = shared_from_this()](const Error& error, size_t) {
                        if (error) return self->Close();
                        self->queue_.pop_front();
                        if (!self->queue_.empty()) self->WaitForFirst();
                      });
  }

  void Close() {
    Error ignored;
    ignored = from_->close(ignored);
    ignored = to_->close(ignored);
  }

  const SharedSocket from_;
  const SharedSocket to_;
  const Clock::duration delay_;
  asio::steady_timer timer_;
  std::array<char, 64 << 10> buffer_{};
  std::deque<Piece> queue_;
};

Tcp::endpoint Loopback(const std::string& port) {
  return {asio::ip::address_v4::loopback(), static_cast<uint16_t>(std::stoi(port))};
}

class Link {
 public:
  Link(asio::io_context& io, const std::string& ports, Clock::duration delay)
      : acceptor_(io, Loopback(ports)), target_(Loopback(ports.substr(ports.find(':') + 1))), delay_(delay) {
    Accept();
  }

 private:
  void Accept() {
    acceptor_.async_accept([this](const Error& error, Tcp::socket caller) {
      if (!error) Connect(std::make_shared<Tcp::socket>(std::move(caller)));
      Accept();
    });
  }

  void Connect(const SharedSocket& caller) {
    const auto callee = std::make_shared<Tcp::socket>(acceptor_.get_executor());
    callee->async_connect(target_, [this, caller, callee](Error error) {
      if (!error) error = caller->set_option(Tcp::no_delay(true), error);
      if (!error) error = callee->set_option(Tcp::no_delay(true), error);
      if (error) return;
      std::make_shared<Direction>(caller, callee, delay_)->Read();
      std::make_shared<Direction>(callee, caller, delay_)->Read();
    });
  }

  Tcp::acceptor acceptor_;
  const Tcp::endpoint target_;
  const Clock::duration delay_;
};

}  // namespace

int main(int argc, char** argv) try {
  if (argc < 3) {
    std::cerr << "usage: slow-links MICROSECONDS FROM:TO...\n";
    return 2;
  }
  asio::io_context io(1);
  std::list<Link> links;
  for (int i = 2; i < argc; ++i)
    links.emplace_back(io, argv[i], std::chrono::microseconds(std::stoi(argv[1])));
  std::cout << "ready\n" << std::flush;
  io.run();
  return 0;
} catch (const std::exception& error) {
  std::cerr << "slow-links: " << error.what() << "\n";
  return 1;
}
