// An HTTP/2 client that never blocks, for tests that run the server in the same thread.
#ifndef CAIRN_TESTS_UNIT_SERVER_WIRE_HTTP_HTTP2_CLIENT_H_
#define CAIRN_TESTS_UNIT_SERVER_WIRE_HTTP_HTTP2_CLIENT_H_

#include <nghttp2/nghttp2.h>

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "boost/asio/buffer.hpp"
#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/tcp.hpp"
// stream.h must come first in a joint build: the function Frame of wire.h hides its struct Frame.
#include "server/wire/rpc/stream.h"
#include "tests/unit/server/wire/rpc/wire.h"

namespace cairn::server {

class Http2Client {
 public:
  using Headers = std::vector<std::pair<std::string, std::string>>;
  struct Answer {
    Headers headers;  // of all header blocks, with ":status"
    std::string body;
    bool ended = false;
    std::optional<uint32_t> reset;

    // Returns the last value, or an empty string.
    std::string Header(std::string_view name) const {
      std::string found;
      for (const auto& [known, value] : headers) {
        if (known == name) found = value;
      }
      return found;
    }
    std::string status() const { return Header(":status"); }
  };

  static constexpr uint32_t kWideWindow = 1 << 30;

  // `window` is the amount of each answer's body that the client accepts before Widen().
  Http2Client(boost::asio::io_context& io, uint16_t port, uint32_t window) : socket_(io) {
    socket_.connect({boost::asio::ip::address_v4::loopback(), port});
    socket_.set_option(boost::asio::ip::tcp::no_delay(true));
    socket_.non_blocking(true);
    nghttp2_hd_inflate_new(&inflater_);
    Write(rpc::kPreface);
    Write(rpc::Frame(NGHTTP2_SETTINGS, 0, 0, std::string("\0\4", 2) + BigEndian(window)));
    Widen(0);
  }
  ~Http2Client() { nghttp2_hd_inflate_del(inflater_); }
  Http2Client(const Http2Client&) = delete;
  Http2Client& operator=(const Http2Client&) = delete;

  void Write(std::string_view bytes) { unsent_ += bytes; }

  // Each of these returns the id of the new stream.
  uint32_t Send(const Headers& headers, bool ends) {
    std::vector<nghttp2_nv> fields;
    fields.reserve(headers.size());
    for (const auto& [name, value] : headers) fields.push_back(rpc::Header(name, value));
    const std::string block = rpc::Hpack(fields);
    const uint32_t id = std::exchange(next_id_, next_id_ + 2);
    for (size_t at = 0; at < block.size(); at += kFrameBytes) {
      const int flags = (at == 0 && ends ? NGHTTP2_FLAG_END_STREAM : NGHTTP2_FLAG_NONE) |
                        (at + kFrameBytes >= block.size() ? NGHTTP2_FLAG_END_HEADERS : NGHTTP2_FLAG_NONE);
      Write(rpc::Frame(at == 0 ? NGHTTP2_HEADERS : NGHTTP2_CONTINUATION, flags, id,
                       block.substr(at, kFrameBytes)));
    }
    return id;
  }
  // A request with another method than GET and HEAD stays open for its body.
  uint32_t Request(const std::string& method, const std::string& target, const Headers& more = {}) {
    Headers headers = {{":authority", "x"}, {":method", method}, {":path", target}, {":scheme", "http"}};
    headers.insert(headers.end(), more.begin(), more.end());
    return Send(headers, method == "GET" || method == "HEAD");
  }

  void Body(uint32_t id, std::string_view bytes, bool ends = true) {
    for (size_t at = 0; at < bytes.size(); at += kFrameBytes)
      Write(rpc::Frame(NGHTTP2_DATA, 0, id, bytes.substr(at, kFrameBytes)));
    if (ends) Write(rpc::Frame(NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, id, ""));
  }
  void Widen(uint32_t id) { Write(rpc::Frame(NGHTTP2_WINDOW_UPDATE, 0, id, BigEndian(kWideWindow))); }
  void Cancel(uint32_t id) { Write(rpc::Frame(NGHTTP2_RST_STREAM, 0, id, BigEndian(NGHTTP2_CANCEL))); }
  void Close() {
    closed = true;
    socket_.close();
  }

  // Sends and receives what the socket allows.
  void Poll() {
    if (closed) return;
    boost::system::error_code error;
    if (!unsent_.empty()) unsent_.erase(0, socket_.write_some(boost::asio::buffer(unsent_), error));
    std::array<char, 64 << 10> buffer;
    unread_.append(buffer.data(), socket_.read_some(boost::asio::buffer(buffer), error));
    while (unread_.size() >= kHeaderBytes) {
      const size_t size = NumberAt(unread_, 0) >> 8;
      if (unread_.size() < kHeaderBytes + size) break;
      OnFrame(unread_[3], unread_[4], NumberAt(unread_, 5), unread_.substr(kHeaderBytes, size));
      unread_.erase(0, kHeaderBytes + size);
    }
    if (error && error != boost::asio::error::would_block) Close();
  }

  Answer& operator[](uint32_t id) { return answers_[id]; }

  bool has_settings = false;
  bool has_goaway = false;
  bool closed = false;
  size_t pings_answered = 0;

 private:
  static constexpr size_t kFrameBytes = 16 << 10;
  static constexpr size_t kHeaderBytes = 9;

  static std::string BigEndian(uint32_t number) {
    return {static_cast<char>(number >> 24), static_cast<char>(number >> 16), static_cast<char>(number >> 8),
            static_cast<char>(number)};
  }
  static uint32_t NumberAt(std::string_view bytes, size_t at) {
    uint32_t number = 0;
    for (const char byte : bytes.substr(at, 4)) number = number << 8 | static_cast<uint8_t>(byte);
    return number;
  }

  void OnFrame(char type, char flags, uint32_t id, const std::string& payload) {
    const bool has_flag = (flags & 1) != 0;  // END_STREAM or ACK
    if (type == NGHTTP2_HEADERS || type == NGHTTP2_DATA) answers_[id].ended = has_flag;
    if (type == NGHTTP2_HEADERS) Inflate(payload, &answers_[id].headers);
    if (type == NGHTTP2_DATA) answers_[id].body += payload;
    if (type == NGHTTP2_RST_STREAM) answers_[id].reset = NumberAt(payload, 0);
    if (type == NGHTTP2_GOAWAY) has_goaway = true;
    if (type == NGHTTP2_PING && has_flag) ++pings_answered;
    if (type == NGHTTP2_PING && !has_flag) Write(rpc::Frame(NGHTTP2_PING, NGHTTP2_FLAG_ACK, 0, payload));
    if (type == NGHTTP2_SETTINGS && !has_flag) {
      has_settings = true;
      Write(rpc::Frame(NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0, ""));
    }
  }

  void Inflate(std::string_view block, Headers* headers) {
    for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
      nghttp2_nv field{};
      const ssize_t used = nghttp2_hd_inflate_hd2(
          inflater_, &field, &flags, reinterpret_cast<const uint8_t*>(block.data()), block.size(), 1);
      if (used < 0) return;
      block.remove_prefix(static_cast<size_t>(used));
      if ((flags & NGHTTP2_HD_INFLATE_EMIT) == 0) continue;
      headers->emplace_back(std::string(field.name, field.name + field.namelen),
                            std::string(field.value, field.value + field.valuelen));
    }
    nghttp2_hd_inflate_end_headers(inflater_);
  }

  boost::asio::ip::tcp::socket socket_;
  nghttp2_hd_inflater* inflater_ = nullptr;
  std::string unsent_;
  std::string unread_;
  uint32_t next_id_ = 1;
  std::map<uint32_t, Answer> answers_;
};

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_WIRE_HTTP_HTTP2_CLIENT_H_
