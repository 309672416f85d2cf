#include "client/cli/migrate/move_progress.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/terminal/text.h"

namespace cairn::client {

std::map<std::string, MoveOfService> MovesOfServices(const bridge::Sides& sides,
                                                     const bridge::Selection& selection) {
  std::map<std::string, MoveOfService> moves;
  for (const bool is_old : {true, false}) {
    std::set<bridge::Program> found_there;
    (is_old ? sides.in_cairn : sides.in_old).ForEach([&](const bridge::Instance& instance) {
      if (instance.is_healthy()) found_there.insert(ProgramOf(instance));
    });
    (is_old ? sides.in_old : sides.in_cairn).ForEach([&](const bridge::Instance& instance) {
      const std::string name = absl::AsciiStrToLower(instance.service);
      if (!instance.is_original() || !selection.has(name)) return;
      MoveOfService& move = moves[name];
      if (!instance.is_healthy()) return;
      (is_old ? move.in_old : move.in_cairn).insert(ProgramOf(instance));
      if (!found_there.contains(ProgramOf(instance))) ++move.not_copied;
    });
  }
  return moves;
}

std::vector<std::string> WhatDoesNotCross(const bridge::Sides& sides, const bridge::Selection& selection) {
  std::set<std::string> texts;
  for (const bridge::Listing* listing : {&sides.in_old, &sides.in_cairn}) {
    listing->ForEach([&](const bridge::Instance& one) {
      if (!one.is_original() || !selection.has(absl::AsciiStrToLower(one.service))) return;
      if (!one.further_ports.empty())
        texts.insert(absl::StrCat("copies of ", Cell(one.service), " have only the default port, and lack ",
                                  one.further_ports));
      if (!one.left_out.empty())
        texts.insert(absl::StrCat("copies of ", Cell(one.service), " lack the metadata ", one.left_out));
    });
  }
  if (const std::vector<std::string> others = sides.old.OtherNamespaces(); !others.empty())
    texts.insert(absl::StrCat("the bridge sees only its token's namespace, and not the services and keys of ",
                              SomeNames(others)));
  return {texts.begin(), texts.end()};
}

std::string SomeNames(std::vector<std::string> names) {
  constexpr size_t kNamed = 10;
  const std::string more = names.size() > kNamed ? absl::StrCat(" and ", names.size() - kNamed, " more") : "";
  names.resize(std::min(names.size(), kNamed));
  return absl::StrJoin(names, ", ") + more;
}

}  // namespace cairn::client
