// The main function of all GoogleTest programs.
//
// If CAIRN_TEST_FILES lists source files, only their cases run. Several tests can thus share one program
// (cmake/CairnTests.cmake).
#include <cstdlib>
#include <iostream>
#include <set>
#include <string>
#include <string_view>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace {

// GoogleTest prints its filter after it has selected the cases. This listener shortens that line again.
class FilterRestorer : public testing::EmptyTestEventListener {
 public:
  void OnTestProgramStart(const testing::UnitTest& /*program*/) override { GTEST_FLAG_SET(filter, filter_); }

 private:
  const std::string filter_ = GTEST_FLAG_GET(filter);
};

// Adds the cases of all other files to the negative part of --gtest_filter. Returns false if a case would
// then run under no test's name.
bool SelectCasesOf(const std::string& files) {
  std::set<std::string> selected;
  std::set<std::string> others;
  const testing::UnitTest& program = *testing::UnitTest::GetInstance();
  for (int i = 0; i < program.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *program.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      const testing::TestInfo& test = *suite.GetTestInfo(j);
      const std::string name = std::string(suite.name()) + "." + test.name();
      if (!std::string_view(test.file()).ends_with("_test.cc")) {
        std::cerr << test.file() << " defines " << name << ". Move it to a file that ends with _test.cc.\n";
        return false;
      }
      const bool listed = (" " + files + " ").find(std::string(" ") + test.file() + " ") != std::string::npos;
      (listed ? selected : others).insert(name);
    }
  }
  std::string filter = GTEST_FLAG_GET(filter);
  if (filter.find('-') == std::string::npos) filter += '-';
  for (const std::string& name : others) {
    if (selected.contains(name)) {
      std::cerr << "Two files of this program define " << name << ". Rename one of the cases.\n";
      return false;
    }
    filter.append(":").append(name);
  }
  GTEST_FLAG_SET(filter, filter);
  if (selected.empty()) std::cerr << "This program has no case of " << files << ".\n";
  return !selected.empty();
}

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleMock(&argc, argv);
  testing::UnitTest::GetInstance()->listeners().Append(new FilterRestorer);
  const char* files = std::getenv("CAIRN_TEST_FILES");
  if (files != nullptr && !SelectCasesOf(files)) return EXIT_FAILURE;
  return RUN_ALL_TESTS();
}
