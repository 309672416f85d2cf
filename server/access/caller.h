// On whose behalf a call is made.
//
// An API takes the caller from its request, and passes it to every call that it makes for that request.
//
// Thread safety: a value type.
#ifndef CAIRN_SERVER_ACCESS_CALLER_H_
#define CAIRN_SERVER_ACCESS_CALLER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "proto/errors.h"
#include "server/access/route.h"
#include "server/access/usage.h"

namespace cairn {

namespace server {
struct CallRights;
class MemberKernel;
}  // namespace server

enum class LoginKind : uint8_t {
  kNone,
  kCertificate,
  kPassword,
  kSessionToken,
  kFixedToken,
  kBadToken,
  kJwt
};

// What a verified JWT stands for.
struct JwtLogin {
  std::string user;
  std::string subject;
  std::string claimed_name;  // for people to read, and never for a decision
  int64_t expires_unix_s = 0;
  int64_t last_stream_unix_s = 0;  // Open calls end after this second. 0: never.
  bool has_implied_limit = false;  // `last_stream_unix_s` counts only from Level::kSafeChoices.
  bool has_safe_rules = false;     // It was verified at that level.
  mutable bool is_audited = false;
  // These four are from internal::IssuerRecord.
  std::string issuer;
  uint64_t issuer_version = 0;
  uint64_t keys_version = 0;
  uint64_t binding = 0;
};

// The connection that takes a call's answer.
struct AnswerLink {
  const void* id = nullptr;
  // Comes before the work on a large answer. Returns false while the client must first read earlier answers.
  std::function<bool()> reserve = nullptr;
};

// The client for whom the member works, and why. Events name it, and no right depends on it.
struct WorkSource {
  std::string user = {};
  std::string address = {};
  int reason = 0;  // an internal::CommandSource::Reason
};

// The calls of one connection with the same token or certificate share this object, unless they have `call`.
struct Login {
  std::string user = {};     // empty without a login
  uint64_t credentials = 0;  // as in internal::Actor
  std::string address = {};  // the client's IP address
  LoginKind kind = LoginKind::kNone;
  std::string fixed_token = {};                        // as in internal::Actor
  std::shared_ptr<server::CallRights> call = nullptr;  // only for a route with `keeps_rights`
  std::function<bool()> has_hung_up = nullptr;         // only after Caller::WithHangUpCheck()
  std::shared_ptr<Usage> usage = nullptr;
  std::shared_ptr<const JwtLogin> jwt = nullptr;  // only with LoginKind::kJwt
  AnswerLink link = {};                           // only after Caller::WithHangUpCheck()
  std::string fence = {};                         // as in internal::Command
  WorkSource source = {};
};

// The place of one watch or waiting request. It counts for its caller while `holding` lives.
struct WatchPlace {
  // kWatchLimit if the user has too many, and kTooManyRequests if the member has.
  ClientError refusal = ClientError::kOk;
  Holding holding = {};
};

class Caller {
 public:
  // A caller without a login and without a connection.
  static Caller Anonymous() { return Caller(false); }

  // The server that owns `route` must outlive every check of this caller. `route` may be null.
  Caller(std::shared_ptr<const Login> login, const Route* route) : login_(std::move(login)), route_(route) {}

  // Moving a Caller copies it. A call may therefore read `reply.caller()` and move `reply` in any order.
  Caller(const Caller&) = default;
  Caller& operator=(const Caller&) = default;

  void Set(const std::shared_ptr<const Login>& login, const Route* route) {
    login_ = login;
    route_ = route;
  }

  // True for the member's own work. Only MemberKernel::own() makes such a caller.
  bool is_member() const { return member_; }

  std::string_view user() const { return login_ == nullptr ? std::string_view() : login_->user; }
  uint64_t credentials() const { return login_ == nullptr ? 0 : login_->credentials; }
  std::string_view address() const { return login_ == nullptr ? std::string_view() : login_->address; }
  LoginKind login_kind() const { return login_ == nullptr ? LoginKind::kNone : login_->kind; }
  std::string_view fixed_token() const {
    return login_ == nullptr ? std::string_view() : login_->fixed_token;
  }
  const JwtLogin* jwt() const { return login_ == nullptr ? nullptr : login_->jwt.get(); }
  server::CallRights* call_rights() const { return login_ == nullptr ? nullptr : login_->call.get(); }
  const Route* route() const { return route_; }

  // Equal for all calls of one caller. Null if the call neither has passed a gate nor is made for a client.
  Usage* usage() const { return login_ == nullptr ? nullptr : login_->usage.get(); }
  void Count(uint64_t Usage::* counter, uint64_t amount = 1) const {
    if (Usage* own = usage()) own->*counter += amount;
  }
  Holding Hold(size_t Usage::* count, size_t amount = 1) const {
    return login_ == nullptr ? Holding() : Holding(login_->usage, count, amount);
  }
  // Null unless the caller is a user with limits.
  Limiter* limiter() const { return usage() == nullptr ? nullptr : usage()->limiter; }
  // True if the user's limits allow one more watch or lease. Counts an excess.
  bool MayHold(size_t Usage::* count) const { return limiter() == nullptr || limiter()->MayHold(count); }
  // The opposite, which counts nothing.
  bool IsAtLimit(size_t Usage::* count) const {
    return limiter() != nullptr && limiter()->is_enforced() && limiter()->IsFull(count);
  }
  // Takes a watch within the user's limit, and within the member's places as HasRoom() judges them.
  WatchPlace TakeWatch(size_t Usage::* count = &Usage::watches, size_t taken = 0, size_t ceiling = 1) const {
    if (!MayHold(&Usage::watches)) return {ClientError::kWatchLimit};
    if (!HasRoom(count, taken, ceiling)) return {ClientError::kTooManyRequests};
    return {.holding = Hold(&Usage::watches)};
  }
  // Applies the user's rate to a request on an open stream or connection, which is never refused. Returns
  // false if it may run now. Otherwise calls `resume` at its turn, and charges it only if `is_open()`.
  template <typename IsOpen, typename Resume>
  bool Delays(Limiter::Lane lane, IsOpen is_open, Resume resume) const {
    if (limiter() == nullptr || limiter()->TryCall(lane)) return false;
    limiter()->Wait(lane, Limiter::Late::kServed,
                    [usage = login_->usage, lane, is_open, resume](bool) mutable {
                      if (usage->limiter != nullptr && is_open()) usage->limiter->ChargeCall(lane);
                      resume();
                    });
    return true;
  }
  // Counts an answer to a call of the caller's route. Events are no answers.
  void CountAnswer(size_t bytes) const {
    Usage* own = usage();
    if (own == nullptr) return;
    own->sent_bytes += bytes;
    if (own->limiter != nullptr && route_ != nullptr && route_->is_limited) own->limiter->ChargeAnswer(bytes);
  }
  void CountWrite(size_t bytes) const {
    Usage* own = usage();
    if (own == nullptr) return;
    own->written_bytes += bytes;
    if (own->limiter != nullptr) own->limiter->ChargeWrite(bytes);
  }
  // True if the caller may take one more of the `ceiling` places that all callers share. A further tenth is
  // reserved for callers that hold fewer than 100, so that no caller locks the others out.
  bool HasRoom(size_t Usage::* count, size_t taken, size_t ceiling) const {
    if (taken < ceiling) return true;
    const bool holds_few = usage() == nullptr ? member_ : usage()->*count < 100;
    return holds_few && taken < ceiling + ceiling / 10;
  }

  // For the member or an anonymous caller that works for `client`: the result has its own rights, and the
  // client's turns and reserves.
  Caller OnBehalfOf(const Caller& client) const {
    Caller copy(member_);
    if (client.usage() == nullptr) return copy;
    const Login& of = *client.login_;
    copy.login_ = std::make_shared<const Login>(Login{.usage = of.usage, .source = {of.user, of.address}});
    return copy;
  }
  // For the member's work that follows from a client's earlier change.
  Caller Because(WorkSource source) const {
    Caller copy(member_);
    copy.login_ = std::make_shared<const Login>(Login{.source = std::move(source)});
    return copy;
  }
  const WorkSource* source() const { return login_ == nullptr ? nullptr : &login_->source; }

  // Returns the same caller for a call whose work may wait in a queue. `check` runs on the core loop.
  Caller WithHangUpCheck(std::function<bool()> check, AnswerLink link = {}) const {
    Login login = login_ == nullptr ? Login() : *login_;
    login.has_hung_up = std::move(check);
    login.link = std::move(link);
    Caller copy = *this;
    copy.login_ = std::make_shared<const Login>(std::move(login));
    return copy;
  }
  // Returns the same caller, whose commands fail once an agent has given them up.
  Caller WithFence(std::string_view fence) const {
    Login login = login_ == nullptr ? Login() : *login_;
    login.fence = fence;
    Caller copy = *this;
    copy.login_ = std::make_shared<const Login>(std::move(login));
    return copy;
  }
  std::string_view fence() const { return login_ == nullptr ? std::string_view() : login_->fence; }
  bool HasHungUp() const { return login_ != nullptr && login_->has_hung_up && login_->has_hung_up(); }
  const void* link_id() const { return login_ == nullptr ? nullptr : login_->link.id; }
  bool ReserveLargeAnswer() const { return link_id() == nullptr || login_->link.reserve(); }

 private:
  friend class server::MemberKernel;

  explicit Caller(bool member) : member_(member) {}

  std::shared_ptr<const Login> login_;
  const Route* route_ = nullptr;
  bool member_ = false;
};

}  // namespace cairn

#endif  // CAIRN_SERVER_ACCESS_CALLER_H_
