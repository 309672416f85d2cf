#include "server/api/spring_config/plain_file.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "common/formats/spring_profiles.h"

namespace cairn::server::spring {

namespace {

// Returns the position of the dot before the file's ending, or the size of the path.
size_t EndingOf(const std::string& path) {
  const size_t mark = path.find_last_of("./");
  return mark != std::string::npos && path[mark] == '.' ? mark : path.size();
}

// The best name comes first.
std::vector<std::string> NamesOfFile(const ConfigRequest& request) {
  std::vector<std::string> names;
  for (const std::string& profile : request.profiles) {
    names.push_back(request.file);
    if (profile != formats::kDefaultProfile) names.back().insert(EndingOf(request.file), "-" + profile);
  }
  names.push_back(request.file);
  return names;
}

// The items are sorted by key.
const v1::ConfigItem* FindItem(const ParsedSource& source, const std::string& key) {
  const auto& items = source.config.items();
  const auto found = std::partition_point(items.begin(), items.end(),
                                          [&key](const v1::ConfigItem& item) { return item.key() < key; });
  return found != items.end() && found->key() == key ? &*found : nullptr;
}

// A source has the Config Server's `shop-prod.yml` as its `application.yml`.
const v1::ConfigItem* FindWholeFile(const std::string& name, const std::vector<ParsedSource>& sources) {
  const std::string key = "application" + name.substr(EndingOf(name));
  if (std::ranges::count(formats::kSpringFiles, std::string_view(key)) == 0) return nullptr;
  const auto source = std::ranges::find(sources, name.substr(0, EndingOf(name)),
                                        [](const ParsedSource& each) { return each.name.file_stem; });
  return source == sources.end() ? nullptr : FindItem(*source, key);
}

}  // namespace

const v1::ConfigItem* FindPlainFile(const ConfigRequest& request, const std::vector<ParsedSource>& sources) {
  const std::vector<std::string> names = NamesOfFile(request);
  for (const std::string& name : names) {
    if (const v1::ConfigItem* item = FindWholeFile(name, sources)) return item;
  }
  for (const ParsedSource& source : sources) {
    for (const std::string& name : names) {
      for (const std::string& key : {formats::kPlainFileMark + name, name}) {
        if (const v1::ConfigItem* item = FindItem(source, key)) return item;
      }
    }
  }
  return nullptr;
}

}  // namespace cairn::server::spring
