#include "client/agent/files/template_text.h"

#include <string>
#include <utility>
#include <vector>

#include "client/agent/files/template_services.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::agent {
namespace {

using ::testing::HasSubstr;

client::Configuration Release(const std::vector<std::pair<std::string, std::string>>& items) {
  client::Configuration configuration;
  configuration.release = 7;
  for (const auto& [key, value] : items) {
    configuration.items[key].set_key(key);
    configuration.items[key].set_value(value);
  }
  return configuration;
}

absl::StatusOr<std::string> Render(const std::string& text, const client::Configuration& configuration) {
  const absl::StatusOr<TemplateText> parsed = TemplateText::Parse(text);
  if (!parsed.ok()) return parsed.status();
  return parsed->Render("acme/prod/shop", configuration);
}

TEST(TemplateTextTest, ItemsAreWrittenAsTheyAre) {
  EXPECT_EQ(*Render("port = {{port}}\n\n  url={{db_url}}\n",
                    Release({{"port", "80"}, {"db.url", "a<b>&\"c\"\n  {{port}}"}})),
            "port = 80\n\n  url=a<b>&\"c\"\n  {{port}}\n");
  EXPECT_EQ(*Render("{\"url\": \"{{db_url:json_escape}}\"}", Release({{"db-url", "say \"x\""}})),
            "{\"url\": \"say \\\"x\\\"\"}");
}

TEST(TemplateTextTest, SectionsAreThereWhenTheItemIsAndWhenItIsNot) {
  const std::string text = "{{#tls}}tls={{tls}}{{/tls}}{{#CAIRN_NO_tls}}plain{{/CAIRN_NO_tls}}";
  EXPECT_EQ(*Render(text, Release({{"tls", "on"}})), "tls=on");
  EXPECT_EQ(*Render(text, Release({{"port", "80"}})), "plain");
  EXPECT_EQ(*Render(text, Release({{"tls", ""}})), "tls=") << "an empty value is one";
}

TEST(TemplateTextTest, AQuotedKeyMeansExactlyThatKey) {
  const client::Configuration items =
      Release({{"größe", "5"}, {"a.b", "dot"}, {"a b", "<blank>"}, {"x\"}}\\", "odd"}, {"%>", "end"}});
  EXPECT_EQ(*Render(R"({{"größe"}} {{gr__e}} {{"a.b"}} {{"a b":html_escape}} {{"x\"}}\\"}})", items),
            "5 5 dot &lt;blank&gt; odd");
  EXPECT_EQ(*Render(R"({{#"a b"}}yes{{/"a b"}}{{#CAIRN_NO_"a-b"}} no{{/CAIRN_NO_"a-b"}})", items), "yes no");
  EXPECT_EQ(*Render(R"({{{"größe"}}} {{=<% %>=}}{{"a.b"}} <%"%>"%>)", items), R"({5} {{"a.b"}} end)");
  EXPECT_THAT(std::string(Render(R"({{"höhe"}})", items).status().message()), HasSubstr(R"({{"höhe"}})"));
  EXPECT_THAT(std::string(Render("{{größe}}", items).status().message()), HasSubstr("double quotes"));
}

TEST(TemplateTextTest, AllItemsInTheOrderOfTheirKeys) {
  const std::string text =
      "# {{CAIRN_NAMESPACE}} {{CAIRN_RELEASE}}\n"
      "{{#CAIRN_ITEMS}}{{CAIRN_KEY}}={{CAIRN_VALUE}} of {{app}}\n{{/CAIRN_ITEMS}}end";
  EXPECT_EQ(*Render(text, Release({{"b.c", "2"}, {"app", "shop"}})),
            "# acme/prod/shop 7\napp=shop of shop\nb.c=2 of shop\nend");
  EXPECT_EQ(*Render("[{{#CAIRN_ITEMS}}x{{/CAIRN_ITEMS}}]", Release({})), "[]");
}

TEST(TemplateTextTest, OtherDelimiters) {
  EXPECT_EQ(*Render("{{=<% %>=}}{{ .Go }} <%port%>", Release({{"port", "80"}})), "{{ .Go }} 80");
}

TEST(TemplateTextTest, WhatDoesNotFitIsRefusedByName) {
  const auto missing = Render("{{port}} {{db_url}}", Release({{"port", "80"}}));
  EXPECT_EQ(missing.status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(missing.status().message(), HasSubstr("{{db_url}}"));
  const auto either = Render("{{db_url}}", Release({{"db.url", "1"}, {"db-url", "2"}}));
  EXPECT_EQ(either.status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(either.status().message(), HasSubstr("db-url, db.url"));
  EXPECT_TRUE(Render("{{#no}}{{db_url}}{{/no}}", Release({{"port", "80"}})).ok())
      << "what is not shown is not missed";
}

TEST(TemplateTextTest, OtherFilesAreNotRead) {
  EXPECT_FALSE(Render("{{>/etc/passwd}}", Release({})).ok());
  const auto included = Render("{{>OTHER}}", Release({{"OTHER", "/etc/passwd"}}));
  EXPECT_EQ(included.status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(included.status().message(), HasSubstr("include"));
}

TEST(TemplateTextTest, WhatIsNoTemplateIsRefused) {
  for (const char* text : {"{{#open}}", "{{/closed}}", "{{#a}}{{#b}}{{/a}}{{/b}}", "{{no end"}) {
    EXPECT_EQ(TemplateText::Parse(text).status().code(), absl::StatusCode::kInvalidArgument) << text;
  }
}

TEST(TemplateTextTest, ATextThatGetsTooLargeIsRefused) {
  std::string text;
  for (int i = 0; i < 100; ++i) text += "{{big}}";
  EXPECT_EQ(Render(text, Release({{"big", std::string(1 << 20, 'x')}})).status().code(),
            absl::StatusCode::kResourceExhausted);
}

std::string Times(const std::string& text, int count) {
  std::string repeated;
  for (int i = 0; i < count; ++i) repeated += text;
  return repeated;
}

std::string Nested(const std::string& section, int levels, const std::string& inside) {
  return Times("{{#" + section + "}}", levels) + inside + Times("{{/" + section + "}}", levels);
}

TEST(TemplateTextTest, NestedLoopsStopAtALimit) {
  std::vector<std::pair<std::string, std::string>> items(1'000);
  for (size_t i = 0; i < items.size(); ++i) items[i] = {"key" + std::to_string(i), "1"};
  const client::Configuration release = Release(items);
  EXPECT_EQ(Render(Nested("CAIRN_ITEMS", 2, "{{CAIRN_VALUE}}"), release)->size(), 1'000'000U);
  EXPECT_THAT(Render(Nested("CAIRN_ITEMS", 4, Times("x", 1'000)), release).status().message(),
              HasSubstr("64 MiB"));
  EXPECT_THAT(Render(Nested("CAIRN_ITEMS", 4, "{{missing}}"), release).status().message(),
              HasSubstr("{{missing}}"));
  for (const char* inside : {"", "{{CAIRN_KEY}}"}) {
    EXPECT_THAT(Render(Nested("CAIRN_ITEMS", 4, inside), release).status().message(),
                HasSubstr("10000000 steps"));
  }
}

TEST(TemplateTextTest, DepthAndModifiersAreLimited) {
  const client::Configuration release = Release({{"a", "1"}, {"a:b:c:d:e:f", "2"}});
  EXPECT_EQ(*Render(Nested("a", 100, "x") + Nested("a", 100, "y"), release), "xy");
  for (const int levels : {101, 80'000}) {
    EXPECT_THAT(Render(Nested("a", levels, ""), release).status().message(), HasSubstr("more than 100 deep"));
  }
  EXPECT_EQ(*Render("{{a:j:j:j:j}}{{\"a:b:c:d:e:f\"}}{{!::::::}}", release), "12");
  EXPECT_THAT(Render("{{a:j:j:j:j:j}}", release).status().message(), HasSubstr("more than 4 modifiers"));
}

TEST(InstanceValueTest, CannotAddALineToAFile) {
  v1::Instance instance;
  (*instance.mutable_metadata())["rack"] = "12\r\n  server other 10.0.0.9:80";
  EXPECT_EQ(InstanceValue({&instance, /*weight=*/1}, "CAIRN_META_rack"), "12__  server other 10.0.0.9:80");
}

}  // namespace
}  // namespace cairn::agent
