// How far the services of a move have come, for `cairn migrate status` and `finish`.
#ifndef CAIRN_CLIENT_CLI_MIGRATE_MOVE_PROGRESS_H_
#define CAIRN_CLIENT_CLI_MIGRATE_MOVE_PROGRESS_H_

#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/bridge/markers.h"

namespace cairn::client {

// The healthy originals of one service.
struct MoveOfService {
  const char* state() const {
    return in_old.empty() ? (in_cairn.empty() ? "down" : "moved")
                          : (in_cairn.empty() ? "not moved" : "moving");
  }

  std::multiset<bridge::Program> in_old, in_cairn;
  size_t not_copied = 0;  // The other side lists neither a healthy copy nor the same program.
};

std::map<std::string, MoveOfService> MovesOfServices(const bridge::Sides& sides,
                                                     const bridge::Selection& selection);

// One printable sentence for each thing that the bridge knows of, and does not copy.
std::vector<std::string> WhatDoesNotCross(const bridge::Sides& sides, const bridge::Selection& selection);

// Joins the first ten names, and counts the rest.
std::string SomeNames(std::vector<std::string> names);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_MIGRATE_MOVE_PROGRESS_H_
