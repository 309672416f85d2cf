#include "tests/harness/paths.h"

namespace cairn::test_paths {

std::string InSource(const char* relative) { return std::string(CAIRN_SOURCE_DIR "/").append(relative); }

std::string InBuild(const char* relative) { return std::string(CAIRN_BUILD_DIR "/").append(relative); }

std::string ServerUnderTest() { return CAIRN_UNDER_TEST; }

}  // namespace cairn::test_paths
