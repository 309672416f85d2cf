#include "server/api/v2keys/v2_tree.h"

#include <memory>
#include <string>

#include "gtest/gtest.h"

namespace cairn::server {
namespace {

storage::TableValue MarkOf(int64_t lease = 0, int64_t expires_ms = 0) {
  internal::V2Mark mark;
  mark.set_lease(lease);
  mark.set_expires_ms(expires_ms);
  storage::TableValue value;
  value.bytes = std::make_shared<const std::string>(mark.SerializeAsString());
  value.create_revision = storage::Revision(2);
  value.mod_revision = storage::Revision(3);
  return value;
}

mvccpb::KeyValue KeyOf(const std::string& key, int64_t lease = 0) {
  mvccpb::KeyValue kv;
  kv.set_key(key);
  kv.set_value("v");
  kv.set_create_revision(4);
  kv.set_mod_revision(5);
  kv.set_lease(lease);
  return kv;
}

internal::V2Node Base(const std::string& path) {
  internal::V2Node node;
  node.set_path(path);
  node.set_dir(true);
  return node;
}

constexpr int64_t kNowMs = 1'500;

V2Json JsonOfTree(const V2Tree& tree, const internal::V2Node& base) {
  JsonWriter json;
  tree.Write(base, json);
  return V2Json::parse(json.Take());
}

std::string Names(const V2Json& json) {
  std::string names;
  if (!json.contains("nodes")) return names;
  for (const V2Json& node : json["nodes"]) {
    names += node["key"].get<std::string>() + (node.contains("dir") ? "/" : "");
    const std::string below = Names(node);
    names += below.empty() ? " " : " (" + below + ") ";
  }
  return names;
}

TEST(V2TreeTest, ShowsFilesAndDirectoriesInOrder) {
  V2Tree tree("/a", true, kNowMs);
  tree.AddMark("/a/empty", MarkOf());
  for (const char* key : {"/a/b", "/a/c/d", "/a/c/e/f", "/a/z"}) tree.AddKey(KeyOf(key));
  EXPECT_EQ(Names(JsonOfTree(tree, Base("/a"))), "/a/b /a/c/ (/a/c/d /a/c/e/ (/a/c/e/f ) ) /a/empty/ /a/z ");
  EXPECT_EQ(tree.nodes(), 7u);
}

TEST(V2TreeTest, OneLevelShowsDirectoriesWithoutWhatIsInThem) {
  V2Tree tree("/", false, kNowMs);
  for (const char* key : {"/b", "/c/d", "/c/e/f"}) tree.AddKey(KeyOf(key));
  EXPECT_EQ(Names(JsonOfTree(tree, Base("/"))), "/b /c/ ");
  EXPECT_FALSE(JsonOfTree(tree, Base("/")).contains("key"));
}

TEST(V2TreeTest, HiddenNodesAndWhatIsNoPathAreNotShown) {
  V2Tree tree("/", true, kNowMs);
  tree.AddMark("/_dir", MarkOf());
  for (const char* key : {"//x", "/_dir/x", "/a/", "/a/_hidden", "/a/../b", "/ok"}) tree.AddKey(KeyOf(key));
  EXPECT_EQ(Names(JsonOfTree(tree, Base("/"))), "/a/ /ok ");
  EXPECT_TRUE(tree.found());
}

TEST(V2TreeTest, HiddenNodesAreShownToWhoNamesThem) {
  V2Tree tree("/_locks/a", true, kNowMs);
  tree.AddKey(KeyOf("/_locks/a/1"));
  EXPECT_EQ(Names(JsonOfTree(tree, Base("/_locks/a"))), "/_locks/a/1 ");
}

TEST(V2TreeTest, AFileHidesWhatIsBelowIt) {
  V2Tree tree("/", true, kNowMs);
  tree.AddMark("/f", MarkOf());
  for (const char* key : {"/f", "/f-x", "/f/below"}) tree.AddKey(KeyOf(key));
  EXPECT_EQ(Names(JsonOfTree(tree, Base("/"))), "/f /f-x ");
}

TEST(V2TreeTest, ShowsNoKeyOfAnyDepth) {
  V2Tree tree("/", true, kNowMs);
  std::string deep;
  for (int i = 0; i < 500'000; ++i) deep += "/a";
  tree.AddKey(KeyOf(deep));
  tree.AddKey(KeyOf("/b"));
  EXPECT_EQ(Names(JsonOfTree(tree, Base("/"))), "/b ");
}

TEST(V2TreeTest, KeysWithATimeToLiveCountBeforeTheyAreRead) {
  V2Tree tree("/", true, kNowMs);
  for (const char* key : {"/a", "/b", "/c"}) tree.AddTtl(key, MarkOf(-7, 61'000));
  EXPECT_EQ(tree.nodes(), 3u);
  for (const char* key : {"/a", "/b", "/c", "/d"}) tree.AddKey(KeyOf(key, -7));
  EXPECT_EQ(tree.nodes(), 4u);
}

TEST(V2TreeTest, ATimeToLiveCountsForTheLeaseThatTheKeyHas) {
  V2Tree tree("/", true, kNowMs);
  tree.AddTtl("/its", MarkOf(-7, 61'000));
  tree.AddTtl("/freed", MarkOf(-8, 61'000));
  tree.AddKey(KeyOf("/freed", 5));
  tree.AddKey(KeyOf("/its", -7));
  const V2Json nodes = JsonOfTree(tree, Base("/"))["nodes"];
  EXPECT_FALSE(nodes[0].contains("ttl"));
  EXPECT_EQ(nodes[1]["ttl"], 60);
  EXPECT_EQ(nodes[1]["expiration"], "1970-01-01T00:01:01.000Z");
}

}  // namespace
}  // namespace cairn::server
