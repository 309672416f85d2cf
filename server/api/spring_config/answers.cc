#include "server/api/spring_config/answers.h"

#include <xxhash.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "common/check.h"
#include "common/formats/line_files.h"
#include "common/formats/spring_profiles.h"
#include "common/formats/tree_builder.h"
#include "common/formats/tree_files.h"
#include "common/json_writer.h"
#include "common/message_text.h"
#include "google/protobuf/io/coded_stream.h"
#include "proto/cairn/v1/config.pb.h"
#include "server/api/spring_config/nested_document.h"
#include "server/api/spring_config/placeholders.h"
#include "server/api/spring_config/plain_file.h"
#include "server/api/spring_config/property_sources.h"

namespace cairn::server::spring {
namespace {

using formats::Node;

struct ReadSources {
  std::vector<std::string> names;
  std::vector<Properties> properties;  // for each name
  std::string versions;                // of all these sources
};

HttpResponse JsonDocument(std::string body) {
  HttpResponse response = HttpResponse::Text(200, std::move(body));
  response.content_type = "application/json";
  return response;
}

// Reads no item, because the version follows the header.
std::string VersionOfEncoded(const std::string& config) {
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(config.data()),
                                               static_cast<int>(config.size()));
  std::string field;
  for (const uint32_t number :
       {v1::GetConfigResponse::kHeaderFieldNumber, v1::GetConfigResponse::kVersionFieldNumber}) {
    int bytes = 0;
    const bool is_read = input.ReadTag() >> 3 == number && input.ReadVarintSizeAsInt(&bytes) &&
                         input.ReadString(&field, bytes);
    CAIRN_CHECK(is_read) << "a configuration begins with its header and its version";
  }
  return field;
}

// The result is valid until `parent` gets another child.
Node& AddChild(Node& parent, std::string key, Node::Kind kind, std::string text = "") {
  Node& child = parent.children.emplace_back(formats::MakeNode(kind, {}, std::move(text)));
  child.key = std::move(key);
  return child;
}

HttpResponse EnvironmentAnswer(const ConfigRequest& request, ReadSources sources) {
  JsonWriter json;
  json.BeginObject()
      .Name("name")
      .String(absl::StrJoin(request.applications, ","))
      .Name("profiles")
      .BeginList();
  for (const std::string& profile : request.profiles) json.String(profile);
  json.EndList().Name("label");
  request.label.has_value() ? json.String(*request.label) : json.Null();
  json.Name("version").String(
      absl::StrFormat("%016x", XXH3_64bits(sources.versions.data(), sources.versions.size())));
  json.Name("state").Null().Name("propertySources").BeginList();
  for (size_t i = 0; i < sources.names.size(); ++i) {
    json.BeginObject().Name("name").String(sources.names[i]).Name("source").BeginObject();
    for (const auto* entry : InOrder(sources.properties[i])) {
      const auto& [name, property] = *entry;
      json.Name(name);
      property.kind == Node::Kind::kString ? json.String(property.text) : json.Raw(property.text);
    }
    json.EndObject().EndObject();
  }
  return JsonDocument(json.EndList().EndObject().Take("\n"));
}

absl::StatusOr<HttpResponse> MergedAnswer(const ConfigRequest& request, std::vector<Properties> layers) {
  absl::StatusOr<Properties> merged = MergeLayers(std::move(layers));
  if (request.resolves_placeholders) merged = ResolvePlaceholders(*std::move(merged));
  if (!merged.ok()) return merged.status();
  if (request.form == ConfigRequest::Form::kProperties) {
    formats::KeyValues pairs;
    pairs.reserve(merged->size());
    for (auto* entry : InOrder(*merged)) pairs.emplace_back(entry->first, std::move(entry->second.text));
    return HttpResponse::Text(200, formats::WriteProperties(pairs, ": "));
  }
  const absl::StatusOr<Node> root = NestProperties(*merged);
  if (!root.ok()) return root.status();
  if (request.form == ConfigRequest::Form::kYaml) return HttpResponse::Text(200, formats::WriteYaml(*root));
  return JsonDocument(formats::WriteCompact(*root) + '\n');
}

// Moves the files of the profile `default` into sources of their own, which rank as that profile does.
void SplitOffDefaultProfile(const ConfigRequest& request, std::vector<ParsedSource>* sources) {
  const auto stays = [](const v1::ConfigItem& item) {
    return item.format() <= v1::CONFIG_FORMAT_TEXT ||
           std::ranges::count(formats::kDefaultProfileFiles, std::string_view(item.key())) == 0;
  };
  const std::string suffix = absl::StrCat("-", formats::kDefaultProfile);
  std::vector<ParsedSource> added;
  for (ParsedSource& source : *sources) {
    auto& items = *source.config.mutable_items();
    if (std::all_of(items.begin(), items.end(), stays)) continue;
    added.push_back(
        {{source.name.name_space, source.name.shown + suffix, source.name.file_stem + suffix}, {}});
    v1::GetConfigResponse& files = added.back().config;
    files.set_version(source.config.version());
    for (v1::ConfigItem& item : std::exchange(items, {})) {
      const bool is_moved = !stays(item);
      if (is_moved) item.mutable_key()->erase(item.key().find(suffix), suffix.size());
      (is_moved ? files.add_items() : items.Add())->Swap(&item);
    }
  }
  if (std::ranges::count(request.profiles, formats::kDefaultProfile) == 0) return;
  const auto place = std::ranges::find_if(
      *sources, [](const ParsedSource& each) { return !each.name.beats_default_profile; });
  sources->insert(place, added.begin(), added.end());
}

absl::StatusOr<ReadSources> ReadProperties(const ConfigRequest& request,
                                           const std::vector<ParsedSource>& sources) {
  const bool is_merged = request.form != ConfigRequest::Form::kEnvironment;
  SourceReader reader(request.profiles,
                      is_merged ? DocumentOrder::kWeakestFirst : DocumentOrder::kStrongestFirst);
  ReadSources read;
  for (const ParsedSource& source : sources) {
    absl::StatusOr<Properties> properties = reader.Read(source.name.name_space, source.config);
    if (!properties.ok()) return properties.status();
    if (properties->empty()) continue;
    read.names.push_back(source.name.shown);
    // Spring asks for the profile "default" first, and that answer replaces later sources of the same name.
    if (reader.depends_on_profiles()) {
      absl::StrAppend(&read.names.back(), " (for ", absl::StrJoin(request.profiles, " "), ")");
    }
    read.properties.push_back(*std::move(properties));
    absl::StrAppend(&read.versions, source.name.name_space, " ", source.config.version(), "\n");
  }
  return read;
}

absl::StatusOr<HttpResponse> PlainFileAnswer(const ConfigRequest& request,
                                             const std::vector<ParsedSource>& sources) {
  const v1::ConfigItem* file = FindPlainFile(request, sources);
  if (file == nullptr)
    return absl::NotFoundError(absl::StrCat("no source has the file ", QuotedInMessage(request.file)));
  if (!request.resolves_placeholders) return HttpResponse::Text(200, file->value());
  absl::StatusOr<ReadSources> read = ReadProperties(request, sources);
  if (!read.ok()) return read.status();
  absl::StatusOr<std::string> text =
      ResolvePlaceholdersIn(file->value(), MergeLayers(std::move(read->properties)));
  if (!text.ok()) return text.status();
  return HttpResponse::Text(200, *std::move(text));
}

}  // namespace

AnswerKey KeyOfAnswer(const ConfigRequest& request, const std::vector<FetchedSource>& sources) {
  AnswerKey key{.question = absl::StrCat(static_cast<int>(request.form), " ", request.resolves_placeholders,
                                         " ", request.label.has_value(), " ", request.applications.size(),
                                         " ", request.profiles.size(), " ")};
  for (const std::string& part :
       {request.tenant, request.label.value_or(""), request.merged_name, request.file})
    key.Add(part);
  for (const std::string& name : request.applications) key.Add(name);
  for (const std::string& name : request.profiles) key.Add(name);
  for (const FetchedSource& source : sources)
    absl::StrAppend(&key.version, VersionOfEncoded(source.config), "\n");
  return key;
}

absl::StatusOr<HttpResponse> WriteAnswer(const ConfigRequest& request,
                                         const std::vector<FetchedSource>& sources) {
  std::vector<ParsedSource> parsed;
  for (const FetchedSource& source : sources) {
    parsed.push_back({source.name, {}});
    if (!parsed.back().config.ParseFromString(source.config)) {
      return absl::DataLossError(
          absl::StrCat("this member cannot read ", source.name.name_space, ": use another"));
    }
  }
  SplitOffDefaultProfile(request, &parsed);
  if (request.form == ConfigRequest::Form::kPlainFile) return PlainFileAnswer(request, parsed);
  absl::StatusOr<ReadSources> read = ReadProperties(request, parsed);
  if (!read.ok()) return read.status();
  if (request.form == ConfigRequest::Form::kEnvironment) return EnvironmentAnswer(request, *std::move(read));
  return MergedAnswer(request, std::move(read->properties));
}

std::string WriteEvent(const ConfigRequest& request, const std::vector<FetchedSource>& sources) {
  using Kind = Node::Kind;
  Node root = formats::MakeNode(Kind::kMap, {});
  AddChild(root, "versions", Kind::kMap);
  AddChild(root, "secrets", Kind::kList);
  for (const FetchedSource& source : sources) {
    v1::GetConfigResponse config;
    config.ParseFromString(source.config);
    AddChild(root.children[0], source.name.name_space, Kind::kString, config.version());
    for (const v1::ConfigItem& item : config.items()) {
      if (item.secret()) AddChild(root.children[1], "", Kind::kString, item.key());
    }
  }
  const absl::StatusOr<HttpResponse> answer = WriteAnswer(request, sources);
  if (!answer.ok()) AddChild(root, "error", Kind::kString, std::string(answer.status().message()));
  std::string text = formats::WriteCompact(root);
  if (!answer.ok()) return text;
  // Join the two objects, and drop the answer's line break.
  text.back() = ',';
  return text.append(answer->body, 1, answer->body.size() - 2);
}

}  // namespace cairn::server::spring
