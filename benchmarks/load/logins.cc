// Users and password logins, through etcd's Auth service.
#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "benchmarks/load/pool.h"
#include "benchmarks/load/workload.h"
#include "proto/etcd/auth.pb.h"

namespace cairn::load {
namespace {

constexpr std::string_view kAuthenticate = "/etcdserverpb.Auth/Authenticate";
constexpr int kInvalidArgument = 3;
constexpr auto kAuthPatience = std::chrono::seconds(60);

// Makes one call at a time to the first endpoint. After a failure it makes no more calls.
class AuthCaller {
 public:
  explicit AuthCaller(const Options& options) : status_(pool_.Connect(options, 1)) {}

  // Returns the reply, which is empty after a failure.
  std::string Call(const std::string& method, const google::protobuf::MessageLite& request) {
    if (!status_.ok()) return {};
    reply_.clear();
    status_ = absl::DeadlineExceededError(absl::StrCat(method, " got no answer"));
    pool_[0].Call(absl::StrCat("/etcdserverpb.Auth/", method), request.SerializeAsString(),
                  [this, method](int code, std::string_view reply) {
                    reply_ = reply;
                    status_ = code == kOk ? absl::OkStatus()
                                          : absl::UnknownError(absl::StrCat(method, " got gRPC code ", code));
                    reactor_.Stop();
                  });
    if (!pool_[0].broken()) reactor_.Run(Clock::now() + kAuthPatience);
    return reply_;
  }

  const absl::Status& status() const { return status_; }

 private:
  Reactor reactor_;
  Pool pool_{reactor_};
  absl::Status status_;
  std::string reply_;
};

// Adds a user and a role with the same name, and grants the role to the user.
void AddUserWithRole(AuthCaller& caller, const std::string& name, const std::string& password) {
  etcdserverpb::AuthUserAddRequest user;
  user.set_name(name);
  user.set_password(password);
  caller.Call("UserAdd", user);
  etcdserverpb::AuthRoleAddRequest role;
  role.set_name(name);
  caller.Call("RoleAdd", role);
  etcdserverpb::AuthUserGrantRoleRequest grant;
  grant.set_user(name);
  grant.set_role(name);
  caller.Call("UserGrantRole", grant);
}

etcdserverpb::AuthenticateRequest LoginRequest(const std::string& user, const std::string& password) {
  etcdserverpb::AuthenticateRequest request;
  request.set_name(user);
  request.set_password(password);
  return request;
}

class LoginLoad {
 public:
  LoginLoad(const Options& options, Meter& meter)
      : options_(options),
        meter_(meter),
        expected_(options.workload == "login" ? kOk : kInvalidArgument),
        request_(LoginRequest(options.user, expected_ == kOk ? options.password : "not-" + options.password)
                     .SerializeAsString()) {}

  absl::Status Run() {
    if (absl::Status status = pool_.Connect(options_, options_.connections); !status.ok()) return status;
    meter_.Open();
    if (options_.rate > 0) {
      Pace(Clock::now());
    } else {
      for (int i = 0; i < options_.outstanding; ++i) Begin();
    }
    reactor_.Run(Clock::now() + Lasting(options_.seconds));
    meter_.Close();
    return absl::OkStatus();
  }

 private:
  static Clock::duration Lasting(double seconds) {
    return std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
  }

  void Pace(Clock::time_point due) {
    Begin();
    due += Lasting(1 / options_.rate);
    reactor_.At(due, [this, due] { Pace(due); });
  }

  void Begin() {
    pool_[begun_++].Call(kAuthenticate, request_, [this, began = Clock::now()](int code, std::string_view) {
      meter_.Time(Clock::now() - began);
      meter_.Count(1);
      if (code != expected_) return meter_.CountError();
      if (meter_.operations() == options_.operations) return reactor_.Stop();
      if (options_.rate <= 0) Begin();
    });
  }

  const Options& options_;
  Meter& meter_;
  const int expected_;
  const std::string request_;
  Reactor reactor_;
  Pool pool_{reactor_};
  size_t begun_ = 0;
};

}  // namespace

absl::StatusOr<std::string> LogIn(const Options& options) {
  AuthCaller caller(options);
  etcdserverpb::AuthenticateResponse response;
  response.ParseFromString(caller.Call("Authenticate", LoginRequest(options.user, options.password)));
  if (!caller.status().ok()) return caller.status();
  return response.token();
}

absl::Status RunEnableAuth(const Options& options, Meter&) {
  if (options.user.empty()) return absl::InvalidArgumentError("--user is required");
  AuthCaller caller(options);
  AddUserWithRole(caller, "root", options.password);
  AddUserWithRole(caller, options.user, options.password);
  etcdserverpb::AuthRoleGrantPermissionRequest grant;
  grant.set_name(options.user);
  grant.mutable_perm()->set_permtype(authpb::Permission::READWRITE);
  grant.mutable_perm()->set_key("a");
  grant.mutable_perm()->set_range_end("{");  // the character after "z"
  caller.Call("RoleGrantPermission", grant);
  caller.Call("AuthEnable", etcdserverpb::AuthEnableRequest());
  return caller.status();
}

absl::Status RunLogin(const Options& options, Meter& meter) {
  if (options.user.empty()) return absl::InvalidArgumentError("--user is required");
  return LoginLoad(options, meter).Run();
}

}  // namespace cairn::load
