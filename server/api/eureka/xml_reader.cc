#include "server/api/eureka/xml_reader.h"

#include <expat.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/check.h"

namespace cairn::server::eureka {
namespace {

struct XmlTree {
  void Refuse(std::string why) {
    problem = std::move(why);
    XML_StopParser(parser, XML_FALSE);
  }

  XML_Parser parser = nullptr;
  std::vector<formats::Node> open = {};  // The first node is the document.
  std::string problem = {};
};

formats::Node XmlNode(std::string key, std::string text) {
  formats::Node node;
  node.kind = formats::Node::Kind::kString;
  node.key = std::move(key);
  node.text = std::move(text);
  return node;
}

void OnElementStart(void* data, const XML_Char* name, const XML_Char** attributes) {
  XmlTree& tree = *static_cast<XmlTree*>(data);
  formats::Node& element = tree.open.emplace_back(XmlNode(name, ""));
  for (; *attributes != nullptr; attributes += 2)
    element.children.push_back(XmlNode(absl::StrCat("@", attributes[0]), attributes[1]));
  if (tree.open.size() - 1 > size_t{formats::kMaxDepth})
    tree.Refuse(absl::StrCat("it has more than ", formats::kMaxDepth, " levels"));
}

void OnElementEnd(void* data, const XML_Char* /*name*/) {
  XmlTree& tree = *static_cast<XmlTree*>(data);
  formats::Node element = std::move(tree.open.back());
  tree.open.pop_back();
  if (!element.children.empty()) {
    element.kind = formats::Node::Kind::kMap;
    std::string text = std::exchange(element.text, {});
    if (!absl::StripAsciiWhitespace(text).empty()) element.children.push_back(XmlNode("$", std::move(text)));
  }
  tree.open.back().children.push_back(std::move(element));
}

void OnXmlText(void* data, const XML_Char* text, int size) {
  static_cast<XmlTree*>(data)->open.back().text.append(text, static_cast<size_t>(size));
}

// Entities can name files, or expand without bound. Only a DTD can declare them.
void OnDoctype(void* data, const XML_Char* /*name*/, const XML_Char* /*system*/, const XML_Char* /*public*/,
               int /*has_subset*/) {
  static_cast<XmlTree*>(data)->Refuse("a DTD is not allowed, so remove the DOCTYPE");
}

// Newer versions of expat deprecate these calls for 64-bit ones, which Debian 12 lacks.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
std::string PositionIn(XML_Parser parser) {
  return absl::StrCat("line ", XML_GetCurrentLineNumber(parser), ", column ",
                      XML_GetCurrentColumnNumber(parser) + 1);
}
#pragma GCC diagnostic pop

}  // namespace

absl::StatusOr<formats::Node> ReadXml(std::string_view bytes) {
  const std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser(XML_ParserCreate(nullptr),
                                                                       XML_ParserFree);
  CAIRN_CHECK(parser != nullptr) << "expat: out of memory";
  XmlTree tree{.parser = parser.get()};
  tree.open.emplace_back().kind = formats::Node::Kind::kMap;
  XML_SetUserData(parser.get(), &tree);
  XML_SetElementHandler(parser.get(), OnElementStart, OnElementEnd);
  XML_SetCharacterDataHandler(parser.get(), OnXmlText);
  XML_SetStartDoctypeDeclHandler(parser.get(), OnDoctype);
  if (XML_Parse(parser.get(), bytes.data(), static_cast<int>(bytes.size()), XML_TRUE) == XML_STATUS_OK)
    return std::move(tree.open.front());
  if (tree.problem.empty()) tree.problem = XML_ErrorString(XML_GetErrorCode(parser.get()));
  return absl::InvalidArgumentError(absl::StrCat(PositionIn(parser.get()), ": ", tree.problem));
}

}  // namespace cairn::server::eureka
