// The settings of a member in a numbered set (--member-set-size).
//
// Thread safety: free functions.

#ifndef CAIRN_SERVER_SETTINGS_MEMBER_SET_SETTINGS_H_
#define CAIRN_SERVER_SETTINGS_MEMBER_SET_SETTINGS_H_

#include <string>

#include "server/settings/options.h"
#include "server/settings/setting_converter.h"

namespace cairn::server {

// Returns --name. In a set, its default is the first label of the machine's host name.
std::string ReadMemberName(const Converter& in);

// With --member-set-size, fills `member_set`, and replaces the initial cluster and the advertised URLs.
void ReadMemberSet(Converter* in, Options* options);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SETTINGS_MEMBER_SET_SETTINGS_H_
