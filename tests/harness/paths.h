// The paths that C++ tests need. Only paths.cc contains them, so the other files compile to the same objects
// in every clone and share the compiler cache.
#ifndef CAIRN_TESTS_HARNESS_PATHS_H_
#define CAIRN_TESTS_HARNESS_PATHS_H_

#include <string>

namespace cairn::test_paths {

// Returns the absolute path of a file or folder in the source tree.
std::string InSource(const char* relative);

// Returns the absolute path of a file or folder in the build tree.
std::string InBuild(const char* relative);

// Returns the server that the black-box tests start, which is the CMake variable CAIRN_UNDER_TEST.
std::string ServerUnderTest();

}  // namespace cairn::test_paths

#endif  // CAIRN_TESTS_HARNESS_PATHS_H_
