// cairn snapshot …
#include <openssl/sha.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "tests/unit/client/cairn/cli_fixture.h"

namespace cairn::client {
namespace {

using ::testing::HasSubstr;

std::string WithSum(const std::string& content) {
  std::string sum(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(content.data()), content.size(),
         reinterpret_cast<unsigned char*>(sum.data()));
  return content + sum;
}

std::string ReadAll(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

class SnapshotCommandTest : public CliTest {
 protected:
  SnapshotCommandTest() { std::filesystem::create_directory(directory_); }
  ~SnapshotCommandTest() override { std::filesystem::remove_all(directory_); }

  // Sends the first `bytes` of `backup`, in parts.
  void Send(const std::string& backup, size_t bytes) { Send(backup, bytes, &member_); }
  static void Send(const std::string& backup, size_t bytes, FakeMember* from) {
    from->on_snapshot = [backup, bytes](FakeMember::SnapshotWriter* writer) {
      constexpr size_t kPart = 700;
      for (size_t at = 0; at < bytes; at += kPart) {
        etcdserverpb::SnapshotResponse part;
        part.set_blob(backup.substr(at, std::min(kPart, bytes - at)));
        part.set_remaining_bytes(backup.size() - at - part.blob().size());
        writer->Write(part);
      }
      return grpc::Status::OK;
    };
  }
  size_t Files() const {
    return static_cast<size_t>(std::distance(std::filesystem::directory_iterator(directory_), {}));
  }

  const std::string directory_ = ::testing::TempDir() + "cairn-snapshot-test-" + std::to_string(getpid());
  const std::string file_ = directory_ + "/backup.db";
  const std::string backup_ = WithSum(std::string(5000, 'x'));
};

TEST_F(SnapshotCommandTest, SavesWhatWasSentForItsOwnerAlone) {
  Send(backup_, backup_.size());
  ASSERT_EQ(Run({"snapshot", "save", file_.c_str()}), kExitOk) << err_;
  EXPECT_EQ(ReadAll(file_), backup_);
  EXPECT_EQ(Files(), 1);
  struct stat info = {};
  stat(file_.c_str(), &info);
  EXPECT_EQ(info.st_mode & 0777, 0600);
  EXPECT_THAT(out_, HasSubstr("4.9 KiB"));
  const Json json = RunJson({"snapshot", "save", "--yes", file_.c_str()});
  EXPECT_EQ(json["bytes"], backup_.size());
  EXPECT_EQ(json["sha256"].get<std::string>().size(), 64);
  EXPECT_FALSE(json.contains("header")) << "none was sent";
}

TEST_F(SnapshotCommandTest, AFileThatIsThereIsNotReplacedUnasked) {
  std::ofstream(file_) << "the last one";
  Send(backup_, backup_.size());
  EXPECT_EQ(Run({"snapshot", "save", file_.c_str()}), kExitFailed);
  EXPECT_EQ(ReadAll(file_), "the last one");
  EXPECT_EQ(Run({"snapshot", "save", "--yes", file_.c_str()}), kExitOk);
  EXPECT_EQ(ReadAll(file_), backup_);
}

TEST_F(SnapshotCommandTest, ASymbolicLinkStaysAndWhatItLeadsToIsReplaced) {
  const std::string link = directory_ + "/latest";
  std::ofstream(file_) << "the last one";
  std::filesystem::create_symlink("backup.db", link);
  Send(backup_, backup_.size());
  EXPECT_EQ(Run({"snapshot", "save", "--yes", link.c_str()}), kExitOk) << err_;
  EXPECT_TRUE(std::filesystem::is_symlink(link));
  EXPECT_EQ(ReadAll(file_), backup_);
  EXPECT_EQ(Files(), 2);
}

// Else root makes a file of /dev/null.
TEST_F(SnapshotCommandTest, WhatIsNoRegularFileStays) {
  const std::string link = directory_ + "/latest";
  ASSERT_EQ(mkfifo(file_.c_str(), 0600), 0);
  std::filesystem::create_symlink("nowhere", link);
  Send(backup_, backup_.size());
  for (const std::string& path : {file_, link}) {
    EXPECT_EQ(Run({"snapshot", "save", "--yes", path.c_str()}), kExitFailed);
    EXPECT_THAT(err_, HasSubstr(" is no regular file"));
    EXPECT_EQ(Run({"snapshot", "save", path.c_str()}), kExitFailed);
    EXPECT_THAT(err_, HasSubstr(" is no regular file")) << "nobody is asked whether to replace it";
  }
  EXPECT_TRUE(std::filesystem::is_fifo(file_));
  EXPECT_TRUE(std::filesystem::is_symlink(link));
  EXPECT_EQ(Files(), 2);
}

TEST_F(SnapshotCommandTest, WhatIsCutOffOrAlteredIsNotKept) {
  Send(backup_, 2100);
  EXPECT_EQ(Run({"snapshot", "save", file_.c_str()}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("before its end"));
  std::string altered = backup_;
  altered[17] ^= 1;
  Send(altered, altered.size());
  EXPECT_EQ(Run({"snapshot", "save", file_.c_str()}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("no whole backup"));
  Send("short", 5);
  EXPECT_EQ(Run({"snapshot", "save", file_.c_str()}), kExitFailed);
  EXPECT_EQ(Files(), 0);
}

TEST_F(SnapshotCommandTest, AMemberThatFailsUnderWayEndsItAndOneThatRefusesIsPassedOver) {
  FakeMember other;
  other.on_snapshot = [](auto*) { return WireStatus(ClientError::kStopped); };
  Send(backup_, backup_.size());
  const std::string both = other.address() + "," + member_.address();
  EXPECT_EQ(RunExactly({"cairn", "--endpoints", both.c_str(), "snapshot", "save", file_.c_str()}), kExitOk)
      << err_;
  std::filesystem::remove(file_);
  other.on_snapshot = [](auto* writer) {
    etcdserverpb::SnapshotResponse part;
    part.set_blob("some");
    writer->Write(part);
    return WireStatus(ClientError::kStopped);
  };
  EXPECT_EQ(RunExactly({"cairn", "--endpoints", both.c_str(), "snapshot", "save", file_.c_str()}),
            kExitFailed);
  EXPECT_EQ(Files(), 0);
}

TEST_F(SnapshotCommandTest, AMemberWhoseDataDiffersIsPassedOver) {
  FakeMember other;
  other.on_snapshot = [](auto*) {
    return grpc::Status(grpc::StatusCode::FAILED_PRECONDITION, "its state differs: use another member");
  };
  Send(backup_, backup_.size());
  const std::string both = other.address() + "," + member_.address();
  EXPECT_EQ(RunExactly({"cairn", "--endpoints", both.c_str(), "snapshot", "save", file_.c_str()}), kExitOk)
      << err_;
  EXPECT_EQ(ReadAll(file_), backup_);
}

TEST_F(SnapshotCommandTest, AMemberThatIsCutOffIsAskedOnlyWhenNoneKnowsALeader) {
  FakeMember cut_off;
  cut_off.has_leader = false;
  const std::string old = WithSum("what it had then");
  Send(old, old.size(), &cut_off);
  Send(backup_, backup_.size());
  const std::string both = cut_off.address() + "," + member_.address();
  const std::vector<const char*> line = {"cairn", "--endpoints", both.c_str(), "snapshot",
                                         "save",  "--yes",       file_.c_str()};
  EXPECT_EQ(RunExactly(line), kExitOk) << err_;
  EXPECT_EQ(ReadAll(file_), backup_);
  EXPECT_EQ(err_, "");
  member_.Kill();
  EXPECT_EQ(RunExactly(line), kExitOk) << err_;
  EXPECT_EQ(ReadAll(file_), old);
  EXPECT_THAT(err_, HasSubstr("the newest writes may be missing"));
  std::vector<const char*> as_json = line;
  as_json.insert(as_json.end(), {"-o", "json"});
  EXPECT_EQ(RunExactly(as_json), kExitOk) << err_;
  EXPECT_TRUE(Json::parse(err_, nullptr, /*allow_exceptions=*/false).contains("note")) << err_;
}

TEST_F(SnapshotCommandTest, AFolderThatIsNotThereOrIsTheFileIsAnErrorBeforeAnythingIsAsked) {
  bool asked = false;
  member_.on_snapshot = [&](auto*) {
    asked = true;
    return grpc::Status::OK;
  };
  EXPECT_EQ(Run({"snapshot", "save", (directory_ + "/no/such.db").c_str()}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("No such file or directory"));
  EXPECT_EQ(Run({"snapshot", "save", "--yes", directory_.c_str()}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("is a directory"));
  EXPECT_FALSE(asked);
}

TEST_F(SnapshotCommandTest, ANewClusterTakesNoPeerUrlsThatItsMembersCouldNotUse) {
  const std::string made = directory_ + "/new";
  for (const char* url : {"10.0.0.1:2380", "https://10.0.0.1", "http://10.0.0.1", "http://10.0.0.1:2380/a"}) {
    const std::string cluster = std::string("m1=") + url;
    const std::vector<const char*> plan = {"--data-dir", made.c_str(),        "--name",
                                           "m1",         "--initial-cluster", cluster.c_str()};
    std::vector<const char*> restore = {"snapshot", "restore", file_.c_str()};
    restore.insert(restore.end(), plan.begin(), plan.end());
    EXPECT_EQ(Run(restore), kExitUsage) << url;
    EXPECT_THAT(err_, HasSubstr("write it like m1=http://10.0.0.1:2380"));
    std::vector<const char*> recover = {"recover", "--yes", "--from", directory_.c_str()};
    recover.insert(recover.end(), plan.begin(), plan.end());
    EXPECT_EQ(Run(recover), kExitUsage) << url;
  }
  EXPECT_EQ(Files(), 0);
}

}  // namespace
}  // namespace cairn::client
