#include "client/durable_file.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <string>

#include "gtest/gtest.h"

namespace cairn::client {
namespace {

TEST(DurableFileTest, APartIsNotTakenForTheWhole) {
  std::FILE* const file = std::tmpfile();
  ASSERT_NE(file, nullptr);
  // The first write takes what there is room for, as on a disk that fills up; the next says why.
  struct rlimit usual{};
  ASSERT_EQ(getrlimit(RLIMIT_FSIZE, &usual), 0);
  const struct rlimit ten_bytes = {10, usual.rlim_max};
  const auto usual_handler = std::signal(SIGXFSZ, SIG_IGN);
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &ten_bytes), 0);
  const bool written = WriteAll(fileno(file), "0123456789abcdef");
  const int why = errno;
  const bool fits = lseek(fileno(file), 0, SEEK_SET) == 0 && WriteAll(fileno(file), "0123456789");
  setrlimit(RLIMIT_FSIZE, &usual);
  std::signal(SIGXFSZ, usual_handler);
  EXPECT_FALSE(written);
  EXPECT_EQ(why, EFBIG);
  EXPECT_TRUE(fits);
  std::fclose(file);
}

TEST(DurableFileTest, TheDirectoryOfABareNameIsTheCurrentOne) {
  EXPECT_TRUE(SyncDirectoryOf("shop.yaml"));
  EXPECT_TRUE(SyncDirectoryOf("/shop.yaml"));
  EXPECT_TRUE(SyncDirectoryOf(testing::TempDir() + "/shop.yaml"));
  EXPECT_FALSE(SyncDirectoryOf(testing::TempDir() + "/there is none/shop.yaml"));
  EXPECT_EQ(errno, ENOENT);
}

}  // namespace
}  // namespace cairn::client
