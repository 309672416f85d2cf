// cairn service …
#include <string>

#include "gmock/gmock.h"
#include "tests/unit/client/cairn/cli_fixture.h"

namespace cairn::client {
namespace {

using ::testing::HasSubstr;

class ServiceCommandsTest : public CliTest {
 protected:
  void Put(const std::string& id, const std::string& zone = "", const std::string& tag = "",
           const std::string& service = "compute") {
    v1::Instance instance;
    instance.set_service(service);
    instance.set_id(id);
    instance.set_address("10.0.0.7");
    instance.add_ports()->set_number(5000);
    instance.set_zone(zone);
    if (!tag.empty()) instance.add_tags(tag);
    store().Put(instance);
  }
  FakeRegistry& store() { return member_.registry(); }
};

// --- register ---

TEST_F(ServiceCommandsTest, RegisterTakesAddressAndPortAndMakesAnIdOfThem) {
  ASSERT_EQ(Run({"service", "register", "compute", "10.0.0.7:5000"}), kExitOk) << err_;
  EXPECT_EQ(out_, "instance 10.0.0.7:5000 of compute registered, permanently\n");
  const Json found = RunJson({"service", "discover", "compute"});
  ASSERT_EQ(found["instances"].size(), 1);
  const Json& instance = found["instances"][0];
  EXPECT_EQ(instance["id"], "10.0.0.7:5000");
  EXPECT_EQ(instance["address"], "10.0.0.7");
  EXPECT_EQ(instance["ports"], Json::parse(R"([{"number":5000}])"));
  EXPECT_EQ(instance["weight"], 1);
  EXPECT_EQ(instance["state"], "passing");
}

TEST_F(ServiceCommandsTest, RegisterPassesEverythingOn) {
  const Json json =
      RunJson({"service",    "register", "compute",           "fe80::1", "--id",    "c1",       "--port",
               "grpc=5000",  "--port",   "metrics=9100/http", "--zone",  "north",   "--weight", "0",
               "--priority", "3",        "--version",         "1.2",     "--tag",   "blue",     "--tag",
               "fast",       "--meta",   "rack=12",           "--meta",  "url=a=b", "--state",  "starting",
               "--ttl",      "1m",       "--remove-after",    "2m",      "-n",      "prod"});
  EXPECT_EQ(json, Json::parse(R"({"service":"compute","id":"c1","generation":1,"ttl_s":60})"));
  const Json instance = RunJson({"service", "discover", "-n", "prod", "compute"})["instances"][0];
  EXPECT_EQ(instance["namespace"], "prod");
  EXPECT_EQ(instance["address"], "fe80::1");
  EXPECT_EQ(
      instance["ports"],
      Json::parse(R"([{"number":5000,"name":"grpc"},{"number":9100,"name":"metrics","protocol":"http"}])"));
  EXPECT_EQ(instance["zone"], "north");
  EXPECT_EQ(instance["weight"], 0);
  EXPECT_EQ(instance["priority"], 3);
  EXPECT_EQ(instance["version"], "1.2");
  EXPECT_EQ(instance["tags"], Json::parse(R"(["blue","fast"])"));
  EXPECT_EQ(instance["metadata"], Json::parse(R"({"rack":"12","url":"a=b"})"));
  EXPECT_EQ(instance["state"], "starting");
  EXPECT_EQ(instance["ttl_s"], 60);
  EXPECT_EQ(instance["remove_after_s"], 120);
}

TEST_F(ServiceCommandsTest, AnAddressThatCannotBeginAnIdHasTheServiceBeforeIt) {
  ASSERT_EQ(Run({"service", "register", "compute", "[::1]:5000"}), kExitOk) << err_;
  EXPECT_THAT(out_, HasSubstr("instance compute@::1/5000 "));
  ASSERT_EQ(Run({"service", "discover", "compute"}), kExitOk);
  EXPECT_THAT(out_, HasSubstr("[::1]:5000"));
}

TEST_F(ServiceCommandsTest, WrongInputIsRefusedBeforeItIsSent) {
  for (const std::vector<const char*>& arguments :
       std::vector<std::vector<const char*>>{{"10.0.0.7:"},
                                             {"10.0.0.7:0"},
                                             {"10.0.0.7:65536"},
                                             {"10.0.0.7:http"},
                                             {":5000"},
                                             {"[::1"},
                                             {"[::1]5000"},
                                             {""},
                                             {"10.0.0.7", "--port", "grpc="},
                                             {"10.0.0.7", "--meta", "rack"},
                                             {"10.0.0.7", "--meta", "=12"},
                                             {"10.0.0.7", "--ttl", "soon"},
                                             {"10.0.0.7", "--ttl", "1500ms"},
                                             {"10.0.0.7", "--remove-after", "30s"},
                                             {"10.0.0.7", "--state", "draining"},
                                             {"10.0.0.7", "--weight", "-1"}}) {
    std::vector<const char*> line = {"service", "register", "compute"};
    line.insert(line.end(), arguments.begin(), arguments.end());
    EXPECT_EQ(Run(line), kExitUsage) << arguments.back();
    EXPECT_THAT(err_, HasSubstr("cairn: "));
  }
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.registrations().empty(); }));
}

TEST_F(ServiceCommandsTest, ARefusedRegistrationIsTold) {
  EXPECT_EQ(Run({"service", "register", "compute", "10.0.0.7", "--id=-bad"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("must begin with a letter or digit"));
  EXPECT_EQ(Run({"service", "register", "compute", "10.0.0.7", "--id=-bad", "--keep"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("must begin with a letter or digit"));
}

// --- deregister ---

TEST_F(ServiceCommandsTest, DeregisterSaysWhichWereNotThere) {
  Put("a");
  Put("b");
  EXPECT_EQ(Run({"service", "deregister", "compute", "a"}), kExitOk);
  EXPECT_EQ(out_, "deregistered 1 instance\n");
  EXPECT_EQ(Run({"service", "deregister", "compute", "a", "b", "c"}), kExitNo);
  EXPECT_EQ(out_, "deregistered 1 instance\nnot there: a c\n");
  const Json json = RunJson({"service", "deregister", "compute", "c"}, kExitNo);
  EXPECT_EQ(json["deregistered"], 0);
  EXPECT_EQ(json["not_found"], Json::parse(R"(["c"])"));
}

TEST_F(ServiceCommandsTest, DeregisterOfAnotherLifeDoesNothing) {
  Put("a");
  EXPECT_EQ(Run({"service", "deregister", "compute", "a", "--generation", "77"}), kExitNo);
  EXPECT_EQ(Run({"service", "deregister", "compute", "a", "--generation", "1"}), kExitOk);
}

TEST_F(ServiceCommandsTest, AnUnknownOutcomeIsSaid) {
  store().FailWith([](const std::string&) { return WireStatus(ClientError::kTimeout); });
  EXPECT_EQ(Run({"service", "deregister", "compute", "a"}), kExitOutcomeUnknown);
  EXPECT_EQ(Run({"service", "drain", "compute", "a"}), kExitOutcomeUnknown);
  // What may be done twice is sent again first.
  int calls = 0;
  store().FailWith([&](const std::string&) {
    return WireStatus(++calls == 1 ? ClientError::kTimeout : ClientError::kNoSpace);
  });
  EXPECT_EQ(Run({"service", "register", "compute", "10.0.0.7:5000"}), kExitOutcomeUnknown);
  EXPECT_EQ(calls, 2);
}

// --- drain, status ---

TEST_F(ServiceCommandsTest, DrainAndBack) {
  Put("a");
  EXPECT_EQ(Run({"service", "drain", "compute", "a", "--note", "moves"}), kExitOk) << err_;
  EXPECT_THAT(out_, HasSubstr("state         draining\n"));
  EXPECT_THAT(out_, HasSubstr("note          moves\n"));
  EXPECT_TRUE(RunJson({"service", "status", "compute", "a"})["instance"]["draining"]);
  EXPECT_EQ(RunJson({"service", "drain", "compute", "a", "--cancel"})["instance"]["state"], "passing");
  EXPECT_EQ(Run({"service", "drain", "compute", "z"}), kExitNo);
  EXPECT_THAT(err_, HasSubstr("there is no such instance"));
}

TEST_F(ServiceCommandsTest, StatusShowsSetsAndClears) {
  Put("a", "north", "blue");
  ASSERT_EQ(Run({"service", "status", "compute", "a"}), kExitOk) << err_;
  EXPECT_THAT(out_, HasSubstr("instance      default/compute a\n"));
  EXPECT_THAT(out_, HasSubstr("zone          north\n"));
  EXPECT_THAT(out_, HasSubstr("ttl           none: permanent\n"));
  ASSERT_EQ(Run({"service", "status", "compute", "a", "critical", "--note", "wrong data"}), kExitOk) << err_;
  EXPECT_THAT(out_, HasSubstr("state         critical, set by hand\n"));
  EXPECT_EQ(RunJson({"service", "status", "compute", "a"})["instance"]["set_state"], "critical");
  const Json cleared = RunJson({"service", "status", "compute", "a", "--clear"});
  EXPECT_EQ(cleared["instance"]["state"], "passing");
  EXPECT_FALSE(cleared["instance"].contains("set_state"));
  EXPECT_EQ(Run({"service", "status", "compute", "z"}), kExitNo);
  EXPECT_THAT(out_, HasSubstr("has no instance z"));
  EXPECT_EQ(Run({"service", "status", "compute", "z", "critical"}), kExitNo);
  EXPECT_EQ(Run({"service", "status", "compute", "a", "draining"}), kExitUsage);
  EXPECT_EQ(Run({"service", "status", "compute", "a", "critical", "--clear"}), kExitUsage);
}

// --- list, discover ---

TEST_F(ServiceCommandsTest, ListShowsAllServicesHoweverManyPagesTheyTake) {
  for (const char* service : {"a", "b", "c", "d", "e"}) Put("i1", "", "blue", service);
  Put("i2", "", "", "c");
  store().SetState("c", "i2", v1::INSTANCE_STATE_CRITICAL);
  const Json json = RunJson({"service", "list"});
  ASSERT_EQ(json["services"].size(), 5);
  EXPECT_EQ(json["services"][2]["service"], "c");
  EXPECT_EQ(json["services"][2]["instances"], 2);
  EXPECT_EQ(json["services"][2]["healthy"], 1);
  ASSERT_EQ(Run({"service", "list"}), kExitOk);
  EXPECT_THAT(out_, HasSubstr("default    c                2        1  blue"));
  EXPECT_EQ(RunJson({"service", "list", "-n", "prod"})["services"].size(), 0);
}

TEST_F(ServiceCommandsTest, DiscoverShowsWhatTheSelectorMeans) {
  Put("a", "north", "blue");
  Put("b", "south", "blue");
  Put("c", "south", "green");
  store().SetState("compute", "b", v1::INSTANCE_STATE_CRITICAL);
  const auto ids = [this](const std::vector<const char*>& selector) {
    std::vector<const char*> line = {"service", "discover", "compute"};
    line.insert(line.end(), selector.begin(), selector.end());
    std::string found;
    const Json answer = RunJson(line);
    for (const Json& instance : answer["instances"]) found += instance["id"].get<std::string>();
    return found;
  };
  EXPECT_EQ(ids({}), "abc");
  EXPECT_EQ(ids({"--tag", "blue"}), "ab");
  EXPECT_EQ(ids({"--zone", "south"}), "bc");
  EXPECT_EQ(ids({"--zone", "south", "--healthy"}), "c");
  EXPECT_EQ(ids({"--limit", "2"}), "ab");
  ASSERT_EQ(Run({"service", "discover", "compute"}), kExitOk);
  EXPECT_THAT(out_, HasSubstr("b   10.0.0.7:5000  critical  south"));
}

TEST_F(ServiceCommandsTest, DiscoverOfNothingEndsWithThree) {
  EXPECT_EQ(Run({"service", "discover", "nothing"}), kExitNo);
  EXPECT_EQ(RunJson({"service", "discover", "nothing"}, kExitNo)["instances"].size(), 0);
}

TEST_F(ServiceCommandsTest, AStaleAnswerSaysHowOldItIs) {
  Put("a");
  ASSERT_EQ(Run({"service", "discover", "compute", "--stale"}), kExitOk);
  EXPECT_THAT(err_, HasSubstr("as the member knew it 1.5"));
  EXPECT_EQ(RunJson({"service", "discover", "compute", "--max-age", "5s"})["header"]["age_ms"], 1500);
  EXPECT_EQ(Run({"service", "discover", "compute", "--max-age", "old"}), kExitUsage);
}

// --- pick ---

TEST_F(ServiceCommandsTest, PickPrintsWhereToSendARequest) {
  Put("a", "north");
  Put("b", "south");
  store().SetState("compute", "a", v1::INSTANCE_STATE_CRITICAL);
  ASSERT_EQ(Run({"service", "pick", "compute"}), kExitOk) << err_;
  EXPECT_EQ(out_, "10.0.0.7:5000\n");
  EXPECT_EQ(RunJson({"service", "pick", "compute"})["instance"]["id"], "b");
  EXPECT_EQ(Run({"service", "pick", "compute", "--avoid", "b"}), kExitNo);
  EXPECT_EQ(out_, "");
}

TEST_F(ServiceCommandsTest, PickPassesEverythingOn) {
  Put("a", "north", "blue");
  RunJson({"service", "pick", "compute", "--policy", "ring-hash", "--key", "user-17", "--from-zone", "south",
           "--avoid", "c", "--avoid", "d", "--tag", "blue", "--max-age", "5s"});
  RunJson({"service", "pick", "compute", "--linearizable"});
  ASSERT_EQ(store().picks().size(), 2u);
  const v1::PickRequest asked = store().picks()[0];
  EXPECT_EQ(asked.policy(), v1::PICK_POLICY_RING_HASH);
  EXPECT_EQ(asked.key(), "user-17");
  EXPECT_EQ(asked.from_zone(), "south");
  EXPECT_EQ(asked.avoid_ids_size(), 2);
  EXPECT_EQ(asked.selector().tags(0), "blue");
  EXPECT_EQ(asked.max_age_ms(), 5000u);
  EXPECT_FALSE(asked.linearizable());
  EXPECT_TRUE(store().picks()[1].linearizable());
  EXPECT_EQ(store().picks()[1].policy(), v1::PICK_POLICY_UNSPECIFIED);
  EXPECT_EQ(Run({"service", "pick", "compute", "--policy", "best"}), kExitUsage);
}

// --- watch ---

TEST_F(ServiceCommandsTest, WatchShowsTheFullStateThenChanges) {
  Put("a");  // revision 101
  Put("b");
  store().SetState("compute", "a", v1::INSTANCE_STATE_CRITICAL);
  store().Lose("compute", "b");
  ASSERT_EQ(Run({"service", "watch", "compute", "--after", "101", "--count", "2"}), kExitOk) << err_;
  EXPECT_EQ(out_, "102  b  passing  10.0.0.7:5000\n103  a  critical  10.0.0.7:5000\n");
  ASSERT_EQ(Run({"-o", "json", "service", "watch", "compute", "--after", "103", "--count", "1"}), kExitOk);
  const Json update = Json::parse(out_);
  EXPECT_EQ(update["changes"][0]["type"], "removed");
  EXPECT_EQ(update["changes"][0]["instance"]["id"], "b");
  EXPECT_FALSE(update["full_state"]);
}

TEST_F(ServiceCommandsTest, AWatchThatHasToWaitSaysWhy) {
  Put("a");  // revision 101
  store().SetState("compute", "a", v1::INSTANCE_STATE_CRITICAL);
  int calls = 0;
  store().FailWith([&](const std::string&) {
    return ++calls == 1 ? WireStatus(ClientError::kNoLeader) : grpc::Status::OK;
  });
  EXPECT_EQ(Run({"service", "watch", "compute", "--after", "101", "--count", "1"}), kExitOk);
  EXPECT_EQ(err_, "cairn: no answer for now, going on: etcdserver: no leader\n");
}

TEST_F(ServiceCommandsTest, WatchOfARefusedServiceFails) {
  store().FailWith([](const std::string&) {
    return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT, "service: must begin with a letter or digit");
  });
  EXPECT_EQ(Run({"service", "watch", "compute"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("must begin with a letter"));
}

// --- subscribers ---

TEST_F(ServiceCommandsTest, SubscribersAreShownAndMembersThatAreSilentNamed) {
  ASSERT_EQ(Run({"service", "subscribers", "compute", "-n", "prod", "--limit", "1"}), kExitOk) << err_;
  EXPECT_THAT(out_, HasSubstr("0000000000000007  prod       compute  shop    10.0.0.9:41000"));
  EXPECT_THAT(err_, HasSubstr("without those of member 0000000000000008: no connection"));
  EXPECT_THAT(err_, HasSubstr("raise --limit"));
  const Json json = RunJson({"service", "subscribers"});
  EXPECT_EQ(json["subscribers"][0]["watching_ms"], 3400);
  EXPECT_EQ(json["unanswered"][0]["reason"], "no connection");
  EXPECT_FALSE(json["more"]);
  EXPECT_EQ(Run({"service", "subscribers", "--limit", "0"}), kExitUsage);
}

}  // namespace
}  // namespace cairn::client
