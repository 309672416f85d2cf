#include "server/wire/transport/peer_link.h"

#include <algorithm>
#include <boost/asio/connect.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/wire/transport/peer_tls.h"

namespace cairn::server {
namespace {

// Between two lines about a peer that cannot be reached, when the reasons alternate.
constexpr absl::Duration kLogInterval = absl::Seconds(10);

// Each extension gives a handshake its time once more.
constexpr int kMostHandshakeExtensions = 2;

// A larger frame's memory is given back once it has been decoded.
constexpr size_t kKeepBelowBytes = 1 << 20;

}  // namespace

PeerLink::PeerLink(const TransportContext& context, raft::NodeId peer, NetEvents* events)
    : context_(context), peer_(peer), events_(events) {}

void PeerLink::Start() { Dial(); }

void PeerLink::Stop() {
  stopped_ = true;
  up_ = false;
  names_.reset();
  CloseBoth();
}

bool PeerLink::Send(const PeerBatch& batch) {
  if (!up_ || outgoing_->queued_bytes() >= context_.options.max_queued_bytes) {
    ++traffic_.sent_failures;
    return false;
  }
  std::string& frames = *outgoing_->outgoing();
  const size_t before = frames.size();
  if (!encoder_.Append(batch, &frames)) {
    ++traffic_.sent_failures;
    context_.log.Error("batch for a peer is too large for one frame",
                       {{"peer", name()}, {"limit", kMaxFrameBytes}});
    return false;
  }
  traffic_.sent_bytes += frames.size() - before;
  outgoing_->Flush();
  CountLateHeartbeat(batch);
  return true;
}

void PeerLink::CountLateHeartbeat(const PeerBatch& batch) {
  const auto heartbeat = std::ranges::find(batch.raft, raft::MessageType::kHeartbeat, &raft::Message::type);
  if (heartbeat == batch.raft.end()) return;
  const absl::Duration now = context_.loop.Now();
  if (heartbeat->term == heartbeat_term_ && now - heartbeat_at_ > 2 * context_.options.heartbeat_interval)
    ++traffic_.late_heartbeats;
  heartbeat_term_ = heartbeat->term;
  heartbeat_at_ = now;
}

PeerTraffic PeerLink::traffic() const {
  PeerTraffic traffic = traffic_;
  if (up_) traffic.round_trip = outgoing_->RoundTrip();
  return traffic;
}

std::optional<PeerStart> PeerLink::shown() const {
  if (up_) return outgoing_start_;
  if (incoming_ != nullptr) return incoming_start_;
  return std::nullopt;
}

void PeerLink::TakeIncoming(std::shared_ptr<PeerConnection> connection, const PeerStart& shown,
                            PeerBook::Urls named) {
  // The peer has closed the one before, or lost it: it calls only when it has none.
  if (incoming_ != nullptr) Break("the peer has connected anew");
  if (up_ && shown != outgoing_start_)
    Break("the peer has connected with another start of its data directory");
  if (stopped_) return connection->Close();
  context_.book.OnCalled(peer_, std::move(named));
  incoming_ = std::move(connection);
  incoming_start_ = shown;
  incoming_->AllowBatches();
  incoming_->SetOnBytes([this] { OnIncomingBytes(); });
  tries_name_ = false;  // The name gets the first attempt, because the caller may be behind NAT.
  incoming_->SetCallbacks([this](const Frame& frame) { OnIncomingFrame(frame); },
                          [this](const std::string& reason) { Break(reason); });
  Hurry();
}

void PeerLink::Hurry() {
  // TCP waits twice as long before each further packet: no reason to wait with it once the way is free.
  const bool hangs =
      connecting_ != nullptr && context_.loop.Now() - dialled_at_ >= context_.options.max_redial;
  if (hangs) {
    boost::system::error_code ignored;
    connecting_->close(ignored);
    connecting_.reset();
  }
  if (!up_ && (!dialling_ || hangs)) {
    failures_ = 0;
    Dial();
  }
}

void PeerLink::Dial() {
  const uint64_t attempt = ++attempt_;
  const bool name_has_failed = std::exchange(tries_name_, false);
  const auto caller = name_has_failed && incoming_ != nullptr ? incoming_->RemoteAddress() : std::nullopt;
  if (!caller.has_value()) {
    std::optional<PeerBook::Address> address = context_.book.NextAddress(peer_);
    dialling_ = false;
    if (!address.has_value()) return timer_.reset();  // The peer's call will name an address.
    address_ = *std::move(address);
  }
  dialling_ = true;
  is_connected_ = false;
  dialled_at_ = context_.loop.Now();
  const absl::StatusOr<Url> parsed = ParseUrl(address_.url);
  if (!parsed.ok()) return DialFailed(std::string(parsed.status().message()));
  const Url& url = *parsed;
  const absl::Duration limit = context_.options.handshake_timeout;
  timer_ = context_.loop.After(limit, [this, url, limit] { OnDialTimeout(url, limit); });
  if (caller.has_value()) return Connect(attempt, {Tcp::endpoint(*caller, url.port)}, url);
  boost::system::error_code not_an_address;
  const auto ip = boost::asio::ip::make_address(url.host, not_an_address);
  if (!not_an_address) return Connect(attempt, {Tcp::endpoint(ip, url.port)}, url);
  tries_name_ = true;
  LookUp(attempt, url, address_.choices);
}

// A peer that takes the connection may only be slow, on a busy machine or behind a proxy. An address that
// takes none may be outdated, so it never gets more time.
void PeerLink::OnDialTimeout(const Url& url, absl::Duration limit) {
  const absl::Duration longest = context_.options.handshake_timeout * (1 + slow_handshakes_);
  if (is_connected_ && limit < longest) {
    timer_ = context_.loop.After(longest - limit, [this, url, longest] { OnDialTimeout(url, longest); });
    return;
  }
  if (is_connected_) slow_handshakes_ = std::min(slow_handshakes_ + 1, kMostHandshakeExtensions);
  DialFailed(absl::StrCat(url.ToString(), ": no answer within ", absl::FormatDuration(limit)));
}

void PeerLink::LookUp(uint64_t attempt, const Url& url, size_t choices) {
  constexpr size_t kMostAtOnce = 16;
  // Each address gets a thread, because the lookup of a former address may still hang.
  const size_t threads =
      std::min(std::max(choices, lookups_.size() + (lookups_.contains(url) ? 0 : 1)), kMostAtOnce);
  if (threads > name_threads_) {
    name_threads_ = threads;
    names_ = std::make_unique<NameLookups>(context_.loop.io(), threads, context_.options.resolve);
    lookups_.clear();
  }
  if (!lookups_.insert_or_assign(url, attempt).second) return;
  names_->Begin(
      url.host, std::to_string(url.port),
      [weak = weak_from_this(), url](boost::system::error_code error, const NameLookups::Found& found) {
        const std::shared_ptr<PeerLink> self = weak.lock();
        if (self == nullptr) return;
        const auto lookup = self->lookups_.extract(url);
        if (lookup.empty() || lookup.mapped() != self->attempt_) return;
        if (error) return self->DialFailed(absl::StrCat("cannot look up ", url.host, ": ", error.message()));
        self->Connect(self->attempt_, NameLookups::AddressesIn(found, self->address_.round), url);
      });
}

void PeerLink::Connect(uint64_t attempt, const std::vector<Tcp::endpoint>& endpoints, const Url& url) {
  connecting_ = std::make_shared<Tcp::socket>(context_.loop.io());
  boost::asio::async_connect(*connecting_, endpoints,
                             [self = shared_from_this(), socket = connecting_, attempt, url](
                                 const boost::system::error_code& error, const Tcp::endpoint&) {
                               if (attempt != self->attempt_) return;
                               if (error)
                                 return self->DialFailed(absl::StrCat(url.ToString(), ": ", error.message()));
                               self->connecting_.reset();
                               self->is_connected_ = true;
                               self->Secure(attempt, std::move(*socket), url);
                             });
}

void PeerLink::Secure(uint64_t attempt, Tcp::socket socket, const Url& url) {
  // A name can lead to a stranger, whom only the address identifies.
  std::string who = url.ToString();
  boost::system::error_code error;
  const Tcp::endpoint remote = socket.remote_endpoint(error);
  if (!error && !url.IsAddress()) absl::StrAppend(&who, " at ", remote.address().to_string());
  SecureForUrl(context_.options, url, std::move(socket),
               [self = shared_from_this(), attempt, who](absl::StatusOr<wire::Socket> secured) {
                 if (attempt != self->attempt_) return;
                 if (!secured.ok())
                   return self->DialFailed(absl::StrCat(who, ": ", secured.status().message()));
                 self->SayHello(attempt, *std::move(secured));
               });
}

void PeerLink::SayHello(uint64_t attempt, wire::Socket socket) {
  outgoing_ = std::make_shared<PeerConnection>(std::move(socket), context_.options.unanswered_limit);
  AppendHello(context_.handshake.HelloTo(peer_), outgoing_->outgoing());
  outgoing_->Start([this](const Frame& frame) { OnAnswer(frame); },
                   [this, attempt](const std::string& reason) {
                     if (attempt == attempt_) DialFailed(reason);
                   });
  outgoing_->Flush();
}

void PeerLink::OnAnswer(const Frame& frame) {
  internal::Hello hello;
  if (frame.type != FrameType::kHello ||
      !hello.ParseFromArray(frame.body.data(), static_cast<int>(frame.body.size()))) {
    return DialFailed("no hello in the answer: not a cairn member");
  }
  const absl::Status checked = context_.handshake.CheckAnswer(hello, peer_);
  if (!checked.ok()) {
    DialFailed(std::string(checked.message()));
    if (context_.handshake.SaysRemoved(hello, peer_)) events_->OnRemoved(peer_);
    if (context_.handshake.SaysOutdated(hello, peer_)) events_->OnOutdated(peer_, hello.refused());
    return;
  }
  // Both directions belong to one life of the peer: what comes in is taken for what OnPeerUp said.
  if (incoming_start_ != StartIn(hello)) CloseIncoming();
  outgoing_start_ = StartIn(hello);
  timer_ = context_.loop.After(context_.options.round_trip_interval, [this] { MeasureRoundTrip(); });
  dialling_ = false;
  failures_ = slow_handshakes_ = 0;
  tries_name_ = false;
  last_failure_.clear();
  heartbeat_term_ = {};
  up_ = true;
  outgoing_->SetCallbacks([this](const Frame&) { Break("unexpected frame on the connection dialled here"); },
                          [this](const std::string& reason) { Break(reason); });
  context_.log.Info("peer connected",
                    {{"peer", name()}, {"id", FormatId(peer_.value())}, {"remote", outgoing_->remote()}});
  context_.book.OnAnswered(peer_, address_.url);
  off_table_ = false;
  ReportAddress();
  events_->OnPeerUp(peer_, outgoing_start_);
}

void PeerLink::ReportAddress() {
  const bool off_table = up_ && context_.book.IsOffTable(peer_, address_.url);
  if (std::exchange(off_table_, off_table) || !off_table) return;
  context_.log.Warn(
      "a peer is connected at another address than its listed one: compare with cairn member list, then "
      "restart the "
      "peer at the listed address, or correct the list with cairn member update",
      {{"peer", name()},
       {"connected_at", address_.url},
       {"encrypted", outgoing_->socket().is_tls() ? "yes" : "no"}});
}

void PeerLink::DialFailed(const std::string& reason) {
  ++attempt_;
  ++failures_;
  dialling_ = false;
  if (connecting_ != nullptr) {
    boost::system::error_code ignored;
    connecting_->close(ignored);
    connecting_.reset();
  }
  if (outgoing_ != nullptr) outgoing_->Close();
  outgoing_.reset();
  if (stopped_) return;
  const absl::Duration now = context_.loop.Now();
  if (reason != last_failure_ && (last_failure_.empty() || now - failure_logged_at_ >= kLogInterval)) {
    last_failure_ = reason;
    failure_logged_at_ = now;
    context_.log.Warn("cannot reach peer, trying on",
                      {{"peer", name()}, {"id", FormatId(peer_.value())}, {"reason", reason}});
  }
  DialLater();
}

void PeerLink::DialLater() {
  const TransportOptions& options = context_.options;
  const int doublings = std::min(failures_, 20);
  const absl::Duration longest = std::min(options.min_redial * (int64_t{1} << doublings), options.max_redial);
  // Half to all of it, so that members do not knock in step.
  const double share = 0.5 + 0.5 * static_cast<double>(context_.random.Next() >> 11) * 0x1p-53;
  timer_ = context_.loop.After(longest * share, [this] { Dial(); });
}

void PeerLink::MeasureRoundTrip() {
  // TCP measures by what is sent: on a connection at rest an old figure, perhaps a bad one, would count again
  // and again.
  if (traffic_.sent_bytes != measured_at_bytes_) traffic_.round_trips.Add(outgoing_->RoundTrip());
  measured_at_bytes_ = traffic_.sent_bytes;
  timer_ = context_.loop.After(context_.options.round_trip_interval, [this] { MeasureRoundTrip(); });
}

void PeerLink::OnIncomingFrame(const Frame& frame) {
  traffic_.received_bytes += kFrameHeaderBytes + frame.body.size();
  if (frame.type != FrameType::kBatch) {
    ++traffic_.received_failures;
    return Break("a second hello");
  }
  absl::StatusOr<PeerBatch> batch = DecodeBatch(frame.body, peer_, context_.options.self, &decoded_);
  if (!batch.ok()) {
    ++traffic_.received_failures;
    return Break(std::string(batch.status().message()));
  }
  if (frame.body.size() > kKeepBelowBytes) decoded_ = internal::PeerFrame();
  events_->OnPeerBatch(peer_, *std::move(batch));
}

void PeerLink::OnIncomingBytes() {
  const absl::Duration now = context_.loop.Now();
  if (now - bytes_told_at_ < context_.options.heartbeat_interval) return;
  bytes_told_at_ = now;
  events_->OnPeerBytes(peer_);
}

void PeerLink::Break(const std::string& reason) {
  const bool was_up = up_;
  const bool was_dialling = dialling_;
  if (incoming_ != nullptr && incoming_->malformed()) ++traffic_.received_failures;
  up_ = false;
  if (was_dialling) {
    // The call under way is a new one and stands on its own.
    return CloseIncoming();
  }
  CloseBoth();
  if (stopped_) return;
  DialLater();
  if (!was_up) return;
  ++traffic_.disconnects;
  context_.log.Warn("peer lost", {{"peer", name()}, {"id", FormatId(peer_.value())}, {"reason", reason}});
  events_->OnPeerDown(peer_);
}

void PeerLink::CloseBoth() {
  ++attempt_;
  dialling_ = false;
  timer_.reset();
  if (connecting_ != nullptr) {
    boost::system::error_code ignored;
    connecting_->close(ignored);
    connecting_.reset();
  }
  if (outgoing_ != nullptr) outgoing_->Close();
  outgoing_.reset();
  CloseIncoming();
}

void PeerLink::CloseIncoming() {
  if (incoming_ == nullptr) return;
  incoming_->Close();
  incoming_.reset();
  context_.book.OnCallEnded(peer_);
}

}  // namespace cairn::server
