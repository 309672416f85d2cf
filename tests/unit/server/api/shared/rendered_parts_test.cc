#include "server/api/shared/rendered_parts.h"

#include <string>

#include "gtest/gtest.h"

namespace cairn::server {
namespace {

class RenderedPartsTest : public testing::Test {
 protected:
  // Returns true if the part had to be rendered.
  bool Renders(const std::string& kind, const std::string& name, int64_t revision, size_t bytes = 1000) {
    const auto group = parts_.GroupOf(kind);
    RenderedParts::Text text = parts_.Find(*group, name, {revision});
    const bool has_rendered = text == nullptr;
    if (has_rendered) text = parts_.Keep(*group, name, {revision}, std::string(bytes, name.front()));
    EXPECT_EQ(*text, std::string(bytes, name.front()));
    return has_rendered;
  }

  RenderedParts parts_{10'000};
};

TEST_F(RenderedPartsTest, ANewRevisionReplacesItsPartAndNoOther) {
  EXPECT_TRUE(Renders("list", "a", 1));
  EXPECT_TRUE(Renders("list", "b", 1));
  EXPECT_TRUE(Renders("other", "a", 1));
  const size_t bytes = parts_.bytes();
  for (int64_t revision = 2; revision < 100; ++revision) EXPECT_TRUE(Renders("list", "a", revision));
  EXPECT_EQ(parts_.bytes(), bytes);
  EXPECT_FALSE(Renders("list", "b", 1));
  EXPECT_FALSE(Renders("other", "a", 1));
}

TEST_F(RenderedPartsTest, ItDropsUnusedGroupsFirstAndKeepsItsBound) {
  EXPECT_TRUE(Renders("used", "a", 1));
  for (int i = 0; i < 100; ++i) {
    EXPECT_TRUE(Renders("filter " + std::to_string(i), "a", 1));
    EXPECT_FALSE(Renders("used", "a", 1));
    EXPECT_LE(parts_.bytes(), 10'000U);
  }
  EXPECT_TRUE(Renders("large", "a", 1, 20'000));
  EXPECT_LE(parts_.bytes(), 10'000U);
}

}  // namespace
}  // namespace cairn::server
