// What a rule says about its change, for the journal of events. A note has no effect on the state.
#ifndef CAIRN_STORAGE_PORTS_CHANGE_NOTE_H_
#define CAIRN_STORAGE_PORTS_CHANGE_NOTE_H_

#include <cstdint>
#include <string>

namespace cairn::storage {

// The fields are those of cairn.v1.Event. None may hold a user's value.
struct ChangeNote {
  const char* type = "";
  std::string name = {};  // a configuration's namespace, or the first key of an expiry
  std::string item = {};
  std::string user = {};  // empty: the command's user
  std::string cause = {};
  uint64_t release = 0;
  uint64_t restored_release = 0;
  uint32_t step = 0;
  uint32_t steps = 0;
  uint64_t count = 0;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_PORTS_CHANGE_NOTE_H_
