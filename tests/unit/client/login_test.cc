// Logins of the client library, and where the command line finds its login and its TLS files.
#include <sys/stat.h>

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/client.h"
#include "client/watcher.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/client/cairn/cli_fixture.h"

namespace cairn::client {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

// The member accepts the token of the latest login. Each user's password is "password of NAME".
class LoginTest : public CliTest {
 protected:
  LoginTest() {
    folder_ = ::testing::TempDir() + "/login.XXXXXX";
    EXPECT_NE(mkdtemp(folder_.data()), nullptr);
    std::filesystem::create_directory(folder_ + "/cairn");
    Set("XDG_CONFIG_HOME", folder_);
    member_.on_authenticate = [this](const auto& request, auto* response) {
      if (!is_auth_on_) return WireStatus(ClientError::kAuthNotEnabled);
      if (request.password() != "password of " + request.name()) return WireStatus(ClientError::kAuthFailed);
      valid_token_ = ++logins_;
      response->set_token(absl::StrCat("token", valid_token_.load()));
      return grpc::Status::OK;
    };
    member_.check_token = [this](const std::string& token) {
      if (!is_auth_on_ || token == absl::StrCat("token", valid_token_.load())) return grpc::Status::OK;
      return WireStatus(token.empty() ? ClientError::kUserEmpty : ClientError::kInvalidAuthToken);
    };
  }
  ~LoginTest() override {
    for (const char* name : variables_) unsetenv(name);
    std::filesystem::remove_all(folder_);
  }

  void Set(const char* variable, const std::string& value) {
    variables_.push_back(variable);
    setenv(variable, value.c_str(), /*overwrite=*/1);
  }
  std::string Write(const std::string& name, const std::string& text, mode_t mode = 0600) {
    std::string path = folder_ + "/" + name;
    std::ofstream(path) << text;
    chmod(path.c_str(), mode);
    return path;
  }
  ClientOptions Anonymous() const { return {.endpoints = {member_.address()}, .timeout = absl::Seconds(20)}; }
  std::unique_ptr<Client> Alice() const {
    ClientOptions options = Anonymous();
    options.user = "alice";
    options.password = "password of alice";
    return *Client::Create(options);
  }
  static grpc::Status Cancel(FakeMember::WatchStream* stream, const std::string& reason) {
    etcdserverpb::WatchResponse response;
    response.set_created(true);
    response.set_canceled(true);
    response.set_cancel_reason(reason);
    stream->Write(response);
    for (etcdserverpb::WatchRequest ignored; stream->Read(&ignored);) {
    }
    return grpc::Status::OK;
  }

  std::atomic<bool> is_auth_on_ = true;
  std::atomic<int> logins_ = 0;
  std::atomic<int> valid_token_ = 0;
  std::string folder_;
  std::vector<const char*> variables_;
};

TEST_F(LoginTest, AClientLogsInOnceAndAgainWhenItsTokenHasExpired) {
  const auto client = Alice();
  EXPECT_TRUE(client->Put({}).ok());
  EXPECT_TRUE(client->Put({}).ok());
  EXPECT_EQ(logins_, 1);
  valid_token_ = 0;
  EXPECT_TRUE(client->Put({}).ok());
  EXPECT_EQ(*client->Token(), "token2");
  EXPECT_EQ(member_.puts(), 3);
}

TEST_F(LoginTest, AClientThatBeganWhileAuthWasOffLogsInLater) {
  is_auth_on_ = false;
  const auto client = Alice();
  EXPECT_TRUE(client->Put({}).ok());
  EXPECT_EQ(*client->Token(), "");
  is_auth_on_ = true;
  EXPECT_TRUE(client->Put({}).ok());
  EXPECT_EQ(logins_, 1);
}

TEST_F(LoginTest, ACallGivesUpWhenEveryNewTokenIsRefused) {
  member_.check_token = [](auto&) { return WireStatus(ClientError::kInvalidAuthToken); };
  const absl::Status status = Alice()->Put({}).status();
  EXPECT_TRUE(absl::IsUnauthenticated(status)) << status;
  EXPECT_FALSE(OutcomeUnknown(status));
  EXPECT_EQ(logins_, 1 + kMaxNewLogins);
}

TEST_F(LoginTest, TheTokenFileIsReadAgainWhenItsTokenIsRefused) {
  ClientOptions options = Anonymous();
  options.token_file = Write("token", "token0\n");
  const auto client = *Client::Create(options);
  EXPECT_TRUE(client->Put({}).ok());
  valid_token_ = 7;
  EXPECT_TRUE(absl::IsUnauthenticated(client->Put({}).status()));
  Write("token", "");  // The last token stands in, so that a stream tries again.
  EXPECT_TRUE(absl::IsUnauthenticated(client->Put({}).status()));
  Write("token", "token7\n");
  EXPECT_TRUE(client->Put({}).ok());
  Write("token", "two\nlines\n");
  EXPECT_TRUE(absl::IsInvalidArgument(Client::Create(options).status()));
}

TEST_F(LoginTest, AClientOfAnotherMemberSharesTheLogin) {
  FakeMember learner;  // It has no Authenticate.
  learner.check_token = member_.check_token;
  const auto client = Alice();
  ClientOptions options = client->options();
  options.endpoints = {learner.address()};
  EXPECT_TRUE((*client->CreateWithSameLogin(options))->Put({}).ok());
  EXPECT_TRUE(client->Put({}).ok());
  EXPECT_EQ(learner.puts(), 1);
  EXPECT_EQ(logins_, 1);
}

TEST_F(LoginTest, AWatchLogsInAgainWhenItsCreationIsRefused) {
  member_.on_watch = [this](auto&, auto* stream) {
    if (logins_ == 1) {
      return Cancel(stream, "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token");
    }
    return Cancel(stream, "rpc error: code = PermissionDenied desc = etcdserver: permission denied");
  };
  const auto client = Alice();
  EXPECT_EQ(Watcher(*client, {}).Next().status(),
            absl::PermissionDeniedError("etcdserver: permission denied"));
  EXPECT_EQ(logins_, 2);
}

TEST_F(LoginTest, AWatchWithoutALoginEndsWhenItsStreamsEndForWantOfOne) {
  member_.check_token = [](auto&) {
    return grpc::Status(grpc::StatusCode::UNAVAILABLE, "etcdserver: user name is empty");
  };
  const auto client = *Client::Create(Anonymous());
  EXPECT_EQ(Watcher(*client, {}).Next().status(),
            absl::UnauthenticatedError("etcdserver: user name is empty"));
}

TEST_F(LoginTest, TheFirstSourceWithAUserWins) {
  Write("cairn/config.yaml", "user: file\npassword: password of file\n");
  EXPECT_EQ(Run({"put", "k", "v"}), kExitOk) << err_;
  Set("ETCDCTL_USER", "etcd:wrong");
  EXPECT_EQ(Run({"put", "k", "v"}), kExitFailed);
  Set("CAIRN_USER", "own");
  Set("CAIRN_PASSWORD", "password of own");
  EXPECT_EQ(Run({"put", "k", "v"}), kExitOk) << err_;
  EXPECT_EQ(Run({"--user", "flag:hunter2", "put", "k", "v"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("authentication failed"));
  EXPECT_THAT(err_, Not(HasSubstr("hunter2")));
  EXPECT_EQ(Run({"--user", "", "put", "k", "v"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("user name is empty"));
}

TEST_F(LoginTest, AMissingPasswordIsAskedForOnlyOnATerminal) {
  Set("CAIRN_USER", "bob");
  Set("CAIRN_PASSWORD", "password of bob");
  EXPECT_EQ(Run({"--user", "alice", "put", "k", "v"}, "password of alice\n"), kExitUsage);
  EXPECT_THAT(err_, HasSubstr("user alice needs a password"));
  interactive_ = true;
  EXPECT_EQ(Run({"--user", "alice", "put", "k", "v"}, "password of alice\n"), kExitOk);
  EXPECT_EQ(err_, "Password of alice: \n");
}

TEST_F(LoginTest, AConfigurationFileIsRefusedWithoutQuotingIt) {
  Write("cairn/config.yaml", "user: alice\n", 0644);
  EXPECT_EQ(Run({"get", "k"}), kExitUsage);
  EXPECT_THAT(err_, HasSubstr("chmod 600"));
  for (const char* line : {"password hunter2: x", "password: *hunter2", "password: [hunter2]"}) {
    Write("cairn/config.yaml", absl::StrCat("user: alice\n", line, "\n"));
    EXPECT_EQ(Run({"get", "k"}), kExitUsage);
    EXPECT_THAT(err_, HasSubstr("config.yaml:2: "));
    EXPECT_THAT(err_, Not(HasSubstr("hunter2")));
  }
}

TEST_F(LoginTest, OnlyCommandsThatCallAMemberNeedTheTlsFiles) {
  is_auth_on_ = false;
  Set("ETCDCTL_CACERT", folder_ + "/missing.crt");
  EXPECT_EQ(Run({"put", "k", "v"}), kExitOk) << err_;  // No endpoint is https.
  Set("CAIRN_CACERT", folder_ + "/missing.crt");
  EXPECT_EQ(Run({"put", "k", "v"}), kExitUsage);
  EXPECT_THAT(err_, HasSubstr("cannot read the CA file"));
  const std::string certificates = folder_ + "/certs";
  EXPECT_EQ(Run({"cert", "init", "--dir", certificates.c_str()}), kExitOk) << err_;

  Set("CAIRN_CACERT", certificates + "/ca.crt");
  const std::string plain = "http://" + member_.address();
  EXPECT_EQ(RunExactly({"cairn", "--endpoints", plain.c_str(), "--timeout", "20s", "put", "k", "v"}), kExitOk)
      << err_;
}

}  // namespace
}  // namespace cairn::client
