// The program as a whole: command lines in, text and exit codes out.
#include "client/cairn/cli.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "client/terminal/session.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/client/cairn/cli_fixture.h"

namespace cairn::client {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

TEST_F(CliTest, HelpOfEveryCommandHasAnExample) {
  for (const std::vector<const char*>& command :
       std::vector<std::vector<const char*>>{{},
                                             {"put"},
                                             {"get"},
                                             {"del"},
                                             {"compact"},
                                             {"txn"},
                                             {"watch"},
                                             {"lease"},
                                             {"lease", "grant"},
                                             {"lease", "revoke"},
                                             {"lease", "keep-alive"},
                                             {"lease", "timetolive"},
                                             {"lease", "list"},
                                             {"service"},
                                             {"service", "register"},
                                             {"service", "deregister"},
                                             {"service", "list"},
                                             {"service", "discover"},
                                             {"service", "watch"},
                                             {"service", "drain"},
                                             {"service", "status"},
                                             {"status"},
                                             {"members"},
                                             {"member"},
                                             {"member", "list"},
                                             {"member", "add"},
                                             {"member", "replace"},
                                             {"member", "remove"},
                                             {"member", "update"},
                                             {"member", "promote"},
                                             {"member", "wait"},
                                             {"alarm"},
                                             {"alarm", "list"},
                                             {"alarm", "disarm"},
                                             {"defrag"},
                                             {"doctor"},
                                             {"snapshot"},
                                             {"snapshot", "save"},
                                             {"snapshot", "status"},
                                             {"snapshot", "restore"},
                                             {"verify"},
                                             {"recover"},
                                             {"health"},
                                             {"move-leader"},
                                             {"backup"},
                                             {"backup", "run"},
                                             {"backup", "end"},
                                             {"upgrade"},
                                             {"upgrade", "status"},
                                             {"upgrade", "wait"},
                                             {"upgrade", "finish"},
                                             {"completion"},
                                             {"completion", "bash"}}) {
    std::vector<const char*> line = {"cairn"};
    line.insert(line.end(), command.begin(), command.end());
    line.push_back("--help");
    EXPECT_EQ(RunExactly(line), kExitOk);
    EXPECT_THAT(out_, HasSubstr("Example")) << (command.empty() ? "cairn" : command.back());
  }
}

TEST_F(CliTest, AWrongCommandLineIsUsageAndPointsToTheHelp) {
  EXPECT_EQ(Run({"bogus"}), kExitUsage);
  EXPECT_EQ(err_, "cairn: there is no command 'bogus'\n  next: cairn --help\n");
  EXPECT_EQ(Run({"lease", "grant"}), kExitUsage);
  EXPECT_EQ(err_, "cairn: ttl is required\n  next: cairn lease grant --help\n");
  EXPECT_EQ(Run({"get", "--prefix", "--from-key", "k"}), kExitUsage);
  EXPECT_EQ(Run({"lease", "revoke", "xyz"}), kExitUsage);
  EXPECT_EQ(Run({"-o", "xml", "get", "k"}), kExitUsage);
  EXPECT_EQ(Run({"put", "k", "v", "--timeout", "soon"}), kExitUsage);
  EXPECT_EQ(out_, "");
}

TEST_F(CliTest, AMistypedCommandGetsASuggestion) {
  EXPECT_EQ(Run({"stauts"}), kExitUsage);
  EXPECT_EQ(err_,
            "cairn: there is no command 'stauts': did you mean 'cairn status'?\n  next: cairn --help\n");
  EXPECT_EQ(Run({"config", "histroy", "acme/prod/shop"}), kExitUsage);
  EXPECT_THAT(err_, HasSubstr("did you mean 'cairn config history'?\n  next: cairn config --help"));
  EXPECT_EQ(Run({"services", "list"}), kExitUsage);
  EXPECT_THAT(err_, HasSubstr("did you mean 'cairn service'?"));
  EXPECT_EQ(Run({"rollback"}), kExitUsage);
  EXPECT_THAT(err_, HasSubstr("did you mean 'cairn config rollback'?"));
  EXPECT_EQ(Run({"help", "lease", "grnat"}), kExitUsage);
  EXPECT_THAT(err_, HasSubstr("did you mean 'cairn lease grant'?"));
}

TEST_F(CliTest, ACommandOfAnotherGroupGetsASuggestion) {
  EXPECT_EQ(Run({"rollout", "status", "acme/prod/shop"}), kExitUsage);
  EXPECT_EQ(err_,
            "cairn: there is no command 'rollout': did you mean 'cairn config rollout'?\n"
            "  next: cairn --help\n");
  EXPECT_EQ(Run({"backup", "restore"}), kExitUsage);
  EXPECT_THAT(err_, HasSubstr("did you mean 'cairn snapshot restore'?"));
}

TEST_F(CliTest, UnexpectedArgumentsAreNamedInTheirOrder) {
  EXPECT_EQ(Run({"status", "one", "two"}), kExitUsage);
  EXPECT_THAT(err_, HasSubstr("not expected: one two\n  next: cairn status --help"));
  EXPECT_EQ(Run({"config", "set", "acme/prod/shop", "heap", "-Xmx2g"}), kExitUsage);
  EXPECT_THAT(err_, HasSubstr("not expected: -Xmx2g. If that is a value, put -- before it"));
}

TEST_F(CliTest, TheHelpBeginsWithEverydayCommandsAndShowsNoTypesOfTheParser) {
  EXPECT_EQ(RunExactly({"cairn", "--help"}), kExitOk);
  EXPECT_THAT(out_, HasSubstr("SUBCOMMAND\n\nEveryday commands:\n  service "));
  EXPECT_THAT(out_, testing::ContainsRegex("Other commands:\n  defrag [^\n]*\n  completion "));
  EXPECT_EQ(RunExactly({"cairn", "config", "rollout", "start", "--help"}), kExitOk);
  EXPECT_THAT(out_, HasSubstr("--max-rejected-percent NUMBER\n"));
  EXPECT_THAT(out_, testing::Not(testing::ContainsRegex("FLOAT|UINT|POSITIVE")));
  EXPECT_EQ(RunExactly({"cairn", "plan", "--help"}), kExitOk);
  EXPECT_THAT(out_, HasSubstr("--members NUMBER:{1,3,5,7}"));
}

TEST_F(CliTest, HelpAndVersionAreCommandsToo) {
  const auto printed = [this](const std::vector<const char*>& line) {
    EXPECT_EQ(RunExactly(line), kExitOk);
    return out_;
  };
  EXPECT_EQ(printed({"cairn", "help"}), printed({"cairn", "--help"}));
  EXPECT_EQ(printed({"cairn", "help", "config", "set"}), printed({"cairn", "config", "set", "--help"}));
  EXPECT_EQ(printed({"cairn", "version"}), printed({"cairn", "--version"}));
}

TEST_F(CliTest, AWrongCommandLineIsJsonWithJsonOutput) {
  for (const std::vector<const char*>& line : std::vector<std::vector<const char*>>{
           {"-o", "json", "get"}, {"get", "--output=json"}, {"-o", "json", "get", "k", "--rev"}}) {
    EXPECT_EQ(Run(line), kExitUsage);
    const Json error = Json::parse(err_, nullptr, /*allow_exceptions=*/false);
    ASSERT_TRUE(error.contains("error")) << err_;
    EXPECT_EQ(error["error"]["code"], "INVALID_ARGUMENT");
    EXPECT_EQ(error["error"]["next_step"], "cairn get --help");
  }
}

TEST_F(CliTest, AHeaderThatNobodySentIsNotMadeUp) {
  member_.on_defragment = [](auto&, auto*) { return grpc::Status::OK; };
  EXPECT_EQ(RunJson({"defrag"}), Json::object());
}

TEST_F(CliTest, PutReadsTheValueFromTheInputWhenItIsLeftOut) {
  etcdserverpb::PutRequest seen;
  member_.on_put = [&seen](const auto& request, auto* response) {
    seen = request;
    response->mutable_header()->set_revision(8);
    return grpc::Status::OK;
  };
  EXPECT_EQ(Run({"put", "k"}, std::string("a\0b\n", 4)), kExitOk);
  EXPECT_EQ(seen.value(), std::string("a\0b\n", 4));
  EXPECT_EQ(out_, "put at revision 8\n");
  EXPECT_EQ(Run({"put", "--lease", "7f3a", "k", "v"}, "not read"), kExitOk);
  EXPECT_EQ(seen.value(), "v");
  EXPECT_EQ(seen.lease(), 0x7f3a);
  EXPECT_EQ(Run({"put", "--ignore-value", "k"}, "not read"), kExitOk);
  EXPECT_EQ(seen.value(), "");
  EXPECT_TRUE(seen.ignore_value());
}

TEST_F(CliTest, GetShowsATableOrJsonOrTheBareValue) {
  member_.on_range = [](const auto&, etcdserverpb::RangeResponse* response) {
    mvccpb::KeyValue& kv = *response->add_kvs();
    kv.set_key("k");
    kv.set_value("a\nb");
    kv.set_create_revision(4);
    kv.set_mod_revision(6);
    kv.set_version(2);
    response->set_count(1);
    return grpc::Status::OK;
  };
  EXPECT_EQ(Run({"get", "k"}), kExitOk);
  EXPECT_EQ(out_,
            "KEY  VALUE  VERSION  CREATED  MODIFIED  LEASE\n"
            "k    a\\nb         2        4         6  -\n");
  EXPECT_EQ(Run({"get", "k", "-o", "json"}), kExitOk);
  EXPECT_EQ(out_, R"({"kvs":[{"key":"k","value":"a\nb","create_revision":4,"mod_revision":6,"version":2}],)"
                  R"("more":false,"count":1})"
                  "\n");
  EXPECT_EQ(Run({"get", "--value-only", "k"}), kExitOk);
  EXPECT_EQ(out_, "a\nb\n");
}

TEST_F(CliTest, GetAsksForWhatItsOptionsSay) {
  etcdserverpb::RangeRequest seen;
  member_.on_range = [&seen](const auto& request, auto* response) {
    seen = request;
    response->set_count(5);  // of the range: none of them has changed since revision 2
    return grpc::Status::OK;
  };
  EXPECT_EQ(Run({"get", "--prefix", "jobs/", "--sort-by", "create", "--order", "descend", "--limit", "3",
                 "--rev", "9", "--serializable", "--min-mod-rev", "2", "--keys-only"}),
            kExitNo);
  EXPECT_EQ(seen.key(), "jobs/");
  EXPECT_EQ(seen.range_end(), "jobs0");
  EXPECT_EQ(seen.sort_target(), etcdserverpb::RangeRequest::CREATE);
  EXPECT_EQ(seen.sort_order(), etcdserverpb::RangeRequest::DESCEND);
  EXPECT_EQ(seen.limit(), 3);
  EXPECT_EQ(seen.revision(), 9);
  EXPECT_TRUE(seen.serializable());
  EXPECT_EQ(seen.min_mod_revision(), 2);
  EXPECT_TRUE(seen.keys_only());
}

TEST_F(CliTest, AMissingKeyIsNo) { EXPECT_EQ(Run({"get", "k"}), kExitNo); }

TEST_F(CliTest, AllKeysAreDeletedOnlyWhenItIsConfirmed) {
  std::vector<std::string> deleted;
  member_.on_delete_range = [&](const auto& request, auto* response) {
    deleted.push_back(request.key());
    response->set_deleted(2);
    return grpc::Status::OK;
  };
  for (const char* option : {"--prefix", "--from-key"}) {
    EXPECT_EQ(Run({"del", option, ""}), kExitFailed);
    EXPECT_THAT(err_, HasSubstr("all keys of the store will be deleted"));
  }
  interactive_ = true;
  EXPECT_EQ(Run({"del", "--prefix", ""}, "no\n"), kExitFailed);
  EXPECT_TRUE(deleted.empty());
  EXPECT_EQ(Run({"del", "--prefix", ""}, "yes\n"), kExitOk);
  interactive_ = false;
  EXPECT_EQ(Run({"del", "--prefix", "", "--yes"}), kExitOk);
  EXPECT_EQ(deleted, std::vector<std::string>(2, std::string(1, '\0')));
  // What is less than all goes unasked.
  EXPECT_EQ(Run({"del", "--prefix", "a"}), kExitOk);
  EXPECT_EQ(Run({"del", "--from-key", "a"}), kExitOk);
  EXPECT_EQ(Run({"del", "a", "b"}), kExitOk);
  EXPECT_EQ(deleted.size(), 5u);
}

TEST_F(CliTest, ALeaseThatIsGoneIsNotToBeGrantedAnewToRevokeIt) {
  member_.on_lease_revoke = [](auto&, auto*) { return WireStatus(ClientError::kLeaseNotFound); };
  EXPECT_EQ(Run({"lease", "revoke", "7f3a"}), kExitNo);
  EXPECT_THAT(err_, HasSubstr("requested lease not found"));
  EXPECT_THAT(err_, HasSubstr("cairn lease list"));
  EXPECT_THAT(err_, Not(HasSubstr("grant a new lease")));
  EXPECT_EQ(Run({"lease", "keep-alive", "7f3a"}), kExitNo);
  EXPECT_EQ(Run({"lease", "keep-alive", "--once", "7f3a"}), kExitNo);
}

TEST_F(CliTest, ADamagedIdentityIsDamageAndNoBackupOfTheDirectoryIsAdvised) {
  const std::string directory = ::testing::TempDir() + "cairn-cli-test-" + std::to_string(getpid());
  std::filesystem::create_directories(directory);
  std::ofstream(directory + "/identity") << "cairn data directory\nformat: 1\nrubbish\n";
  EXPECT_EQ(Run({"verify", directory.c_str()}), kExitNo) << err_;
  EXPECT_THAT(out_, HasSubstr("DAMAGED  identity: "));
  EXPECT_THAT(out_, HasSubstr(directory + " is damaged\n"));
  EXPECT_THAT(out_, HasSubstr("cairn member replace"));
  EXPECT_THAT(out_, Not(HasSubstr("restore the directory")));
  std::filesystem::remove_all(directory);
}

TEST_F(CliTest, ARefusalIsFailedAndTellsTheNextStep) {
  member_.on_range = [](auto&, auto*) { return WireStatus(ClientError::kCompacted); };
  EXPECT_EQ(Run({"get", "--rev", "1", "k"}), kExitFailed);
  EXPECT_EQ(err_,
            "cairn: etcdserver: mvcc: required revision has been compacted\n"
            "  next: read at the current revision and restart watches from it\n");
}

TEST_F(CliTest, AnErrorIsJsonWithJsonOutput) {
  member_.on_range = [](auto&, auto*) { return WireStatus(ClientError::kFutureRevision); };
  EXPECT_EQ(Run({"-o", "json", "get", "--rev", "99", "k"}), kExitFailed);
  EXPECT_EQ(out_, "");
  EXPECT_EQ(
      err_,
      R"({"error":{"code":"OUT_OF_RANGE","message":"etcdserver: mvcc: required revision is a future revision",)"
      R"("next_step":"use a revision up to the one in the answers' headers","outcome_unknown":false}})"
      "\n");
}

TEST_F(CliTest, WhereNothingListensTheAddressIsToBeLookedAt) {
  member_.Kill();
  EXPECT_EQ(RunExactly({"cairn", "--endpoints", member_.address().c_str(), "--timeout", "300ms", "get", "k"}),
            kExitFailed);
  EXPECT_THAT(err_, HasSubstr("no connection to " + member_.address()));
  EXPECT_THAT(err_, HasSubstr("--endpoints"));
  EXPECT_THAT(err_, Not(HasSubstr("cairn health")));
}

TEST_F(CliTest, AWriteInDoubtHasAnExitCodeOfItsOwn) {
  member_.on_put = [](auto&, auto*) { return WireStatus(ClientError::kTimeout); };
  EXPECT_EQ(Run({"put", "k", "v"}), kExitOutcomeUnknown);
  EXPECT_THAT(err_, HasSubstr("it may or may not have happened"));
}

// A cluster that has not begun, or has no quorum, lets a write wait until the time is up.
TEST_F(CliTest, AWriteThatIsNotAnsweredSaysWhyAndWhereToLook) {
  member_.on_put = [](auto&, auto*) { return WireStatus(ClientError::kDeadlineExceeded); };
  member_.on_status = [](auto&, auto*) { return grpc::Status::OK; };  // without a leader
  EXPECT_EQ(Run({"put", "k", "v"}), kExitOutcomeUnknown);
  EXPECT_EQ(err_, "cairn: no answer from " + member_.address() +
                      " (it knows of no leader)\n"
                      "  next: it may or may not have happened: read before you send it again; if this goes "
                      "on: cairn doctor\n");
}

TEST_F(CliTest, WhatIsNoNumberIsNamed) {
  EXPECT_EQ(Run({"lease", "grant", "soon"}), kExitUsage);
  EXPECT_THAT(err_, HasSubstr("ttl = soon is no number that fits"));
}

TEST_F(CliTest, SaysItsVersion) {
  EXPECT_EQ(RunExactly({"cairn", "--version"}), kExitOk);
  EXPECT_THAT(out_, ::testing::MatchesRegex("cairn [0-9]+\\.[0-9]+\\.[0-9]+\\+unknown\n"));
}

TEST_F(CliTest, HistoryIsGivenUpBeforeARevisionOrNow) {
  std::vector<int64_t> compacted;
  member_.on_compact = [&](const auto& request) {
    compacted.push_back(request.revision());
    return grpc::Status::OK;
  };
  member_.on_range = [](auto&, etcdserverpb::RangeResponse* response) {
    response->mutable_header()->set_revision(77);
    return grpc::Status::OK;
  };
  EXPECT_EQ(Run({"compact", "12"}), kExitOk);
  EXPECT_EQ(Run({"compact", "now"}), kExitOk);
  EXPECT_EQ(out_, "compacted up to revision 77\n");
  EXPECT_EQ(compacted, (std::vector<int64_t>{12, 77}));
  EXPECT_EQ(Run({"compact", "soon"}), kExitUsage);
  EXPECT_THAT(err_, HasSubstr("'soon' is neither a revision nor now"));
}

TEST_F(CliTest, WhereNothingIsNewSinceTheLastCompactionNowIsDone) {
  member_.on_compact = [](const auto&) { return WireStatus(ClientError::kCompacted); };
  member_.on_range = [](auto&, etcdserverpb::RangeResponse* response) {
    response->mutable_header()->set_revision(77);
    return grpc::Status::OK;
  };
  EXPECT_EQ(Run({"compact", "now"}), kExitOk) << err_;
  EXPECT_EQ(out_, "nothing to compact: the history before revision 77 is gone already\n");
  const Json json = RunJson({"compact", "now"});
  EXPECT_EQ(json["compacted"], 77);
  EXPECT_EQ(json["header"]["revision"], 77);
  EXPECT_EQ(Run({"compact", "77"}), kExitFailed) << "who names a revision hears that it is gone";
}

// Its members are known by name from the start, and say where they listen a moment after it has begun.
TEST_F(CliTest, HealthOfANewClusterWaitsUntilItsMembersCanBeAsked) {
  member_.on_alarm = [](const auto&, auto*) { return grpc::Status::OK; };
  int looks = 0;
  member_.on_member_list = [&](const auto&, etcdserverpb::MemberListResponse* response) {
    if (++looks == 1) return grpc::Status::OK;  // it knows nobody yet
    for (const int number : {1, 2}) {
      etcdserverpb::Member& member = *response->add_members();
      member.set_name("m" + std::to_string(number));
      if (looks > number) member.add_clienturls("http://" + member_.address());
    }
    response->add_members();  // was added, and never started
    return grpc::Status::OK;
  };
  const Json json = RunJson({"health", "--cluster"});
  EXPECT_EQ(json["healthy"], true);
  EXPECT_EQ(json["members"].size(), 2);
  EXPECT_EQ(looks, 3);
}

TEST_F(CliTest, HealthWaitsForAFounderThatHasNoNameYet) {
  member_.on_alarm = [](const auto&, auto*) { return grpc::Status::OK; };
  int looks = 0;
  member_.on_member_list = [&](const auto&, etcdserverpb::MemberListResponse* response) {
    ++looks;
    for (const int id : {1, 2, 3}) {
      etcdserverpb::Member& member = *response->add_members();
      member.set_id(id);
      if (id == 3 || id > looks) continue;  // Member 3 was added and never starts.
      member.set_name("m" + std::to_string(id));
      member.add_clienturls("http://" + member_.address());
    }
    return grpc::Status::OK;
  };
  member_.on_list_members = [](const auto&, v1::ListMembersResponse* response) {
    for (const int id : {1, 2, 3}) {
      v1::ClusterMember& member = *response->add_members();
      member.set_id(id);
      member.set_started(id != 3);
    }
    return grpc::Status::OK;
  };
  const Json json = RunJson({"health", "--cluster"});
  EXPECT_EQ(json["healthy"], true);
  EXPECT_EQ(json["members"].size(), 2);
  EXPECT_EQ(looks, 2);
}

TEST_F(CliTest, AClusterThatHasNotBegunIsNotHealthy) {
  member_.on_member_list = [](const auto& request, etcdserverpb::MemberListResponse* response) {
    if (request.linearizable()) return WireStatus(ClientError::kNoLeader);
    response->add_members()->set_name("m1");
    response->add_members()->set_name("m2");
    return grpc::Status::OK;
  };
  const std::vector<const char*> line = {
      "cairn", "--endpoints", member_.address().c_str(), "--timeout", "3s", "health", "--cluster"};
  EXPECT_EQ(RunExactly(line), kExitNo) << err_;
  EXPECT_THAT(out_, HasSubstr("m1 has not said yet where it listens for clients"));
  EXPECT_THAT(out_, HasSubstr("m2 has not said yet where it listens for clients"));
  // Nor is one of nobody.
  member_.on_member_list = [](const auto&, auto*) { return grpc::Status::OK; };
  EXPECT_EQ(RunExactly(line), kExitNo) << err_;
}

TEST_F(CliTest, WatchEndsAfterTheChangesItWasAskedFor) {
  member_.on_watch = [](const auto& create, FakeMember::WatchStream* stream) {
    EXPECT_EQ(create.key(), "k");
    EXPECT_TRUE(create.prev_kv());
    etcdserverpb::WatchResponse response;
    for (const int64_t revision : {4, 5, 6}) {
      mvccpb::Event& event = *response.add_events();
      if (revision == 5) event.set_type(mvccpb::Event::DELETE);
      event.mutable_kv()->set_key("k");
      event.mutable_kv()->set_mod_revision(revision);
      if (revision == 5) event.mutable_prev_kv()->set_value("v");
    }
    stream->Write(response);
    etcdserverpb::WatchRequest request;
    while (stream->Read(&request)) {
    }
    return grpc::Status::OK;
  };
  EXPECT_EQ(Run({"watch", "--prev-kv", "--rev", "4", "--count", "2", "k"}), kExitOk);
  EXPECT_EQ(out_,
            "4  put  \"k\" = \"\"\n"
            "5  delete  \"k\"  (before: \"v\")\n");
}

TEST_F(CliTest, AWatchThatHasToWaitSaysWhy) {
  int calls = 0;
  member_.on_watch = [&](const auto&, FakeMember::WatchStream* stream) {
    if (++calls == 1) return WireStatus(ClientError::kNoLeader);
    etcdserverpb::WatchResponse response;
    response.add_events()->mutable_kv()->set_key("k");
    stream->Write(response);
    return grpc::Status::OK;
  };
  EXPECT_EQ(Run({"watch", "--count", "1", "k"}), kExitOk);
  EXPECT_EQ(err_, "cairn: no answer for now, going on: etcdserver: no leader\n");
}

TEST_F(CliTest, CompletionKnowsTheCommands) {
  EXPECT_EQ(RunExactly({"cairn", "completion", "bash"}), kExitOk);
  EXPECT_THAT(out_, HasSubstr("'lease') words='grant revoke keep-alive timetolive list"));
  EXPECT_THAT(out_, HasSubstr("':-o') COMPREPLY=($(compgen -W 'table json'"));
}

TEST_F(CliTest, AnAnswerThatCannotBeWrittenIsNotDone) {
  member_.on_range = [](auto&, auto* response) {
    response->add_kvs()->set_value("v");
    return grpc::Status::OK;
  };
  std::istringstream in;
  std::ostream full(nullptr);  // takes nothing, as a full disk
  std::ostringstream err;
  const std::vector<const char*> line = {"cairn", "--endpoints",  member_.address().c_str(),
                                         "get",   "--value-only", "k"};
  EXPECT_EQ(RunCli(static_cast<int>(line.size()), line.data(), {.in = in, .out = full, .err = err}),
            kExitOutcomeUnknown);
  EXPECT_THAT(err.str(), HasSubstr("could not be written"));
}

TEST_F(CliTest, AnInputThatCannotBeReadIsNoValue) {
  struct Broken : std::streambuf {
    int_type underflow() override { throw std::ios_base::failure("as a directory"); }
  } broken;
  std::istream in(&broken);
  std::ostringstream out, err;
  const std::vector<const char*> line = {"cairn", "--endpoints", member_.address().c_str(), "put", "k"};
  EXPECT_EQ(RunCli(static_cast<int>(line.size()), line.data(), {.in = in, .out = out, .err = err}),
            kExitUsage);
  EXPECT_EQ(member_.puts(), 0);
}

}  // namespace
}  // namespace cairn::client
