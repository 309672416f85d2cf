// Joined, overlapping and vanishing segments. A real backup joins its segments only once a minute.
#include "storage/recovery/log_segments.h"

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::storage {
namespace {

class LogSegmentsTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kJoined = SegmentWriter::kJoinedSegments;

  // Each entry holds its own index.
  static internal::LogSegment SegmentOf(uint64_t after, uint64_t last) {
    internal::LogSegment segment;
    segment.set_cluster_id(7);
    segment.set_last_index(last);
    for (uint64_t index = after + 1; index <= last; ++index)
      segment.add_entries()->set_data(std::to_string(index));
    segment.add_moments()->set_index(last);
    return segment;
  }

  void WriteOneByOne(uint64_t after, uint64_t last) {
    for (; after < last; ++after) ASSERT_TRUE(writer_.Write(SegmentOf(after, after + 1), now_).ok());
  }

  Chain Listed() const { return ListChain(folder_.path()).value(); }

  // Reads to the end, and checks that each entry comes once and in order.
  static absl::Status ReadAll(SegmentReader* reader) {
    for (uint64_t index = reader->index();;) {
      const auto read = reader->Next();
      if (!read.ok()) return read.status();
      const auto& segment = *read;
      if (!segment.has_value()) return absl::OkStatus();
      for (const auto& entry : segment->entries()) EXPECT_EQ(entry.data(), std::to_string(++index));
      EXPECT_EQ(index, reader->index());
    }
  }

  const absl::Time now_ = absl::FromUnixSeconds(1'800'000'000);
  TempDir folder_{MemoryDirectory()};
  SegmentWriter writer_{folder_.path()};
};

TEST_F(LogSegmentsTest, SmallSegmentsAreJoinedAndReadFromAnyIndex) {
  WriteOneByOne(0, 2 * kJoined + 3);
  EXPECT_EQ(Listed().segments.size(), 2u + 3u);
  for (const uint64_t index : {uint64_t{0}, uint64_t{5}, kJoined, 2 * kJoined + 3}) {
    EXPECT_TRUE(Listed().Continues(index));
    SegmentReader reader(Listed(), index);
    EXPECT_TRUE(ReadAll(&reader).ok());
    EXPECT_EQ(reader.index(), 2 * kJoined + 3);
  }
}

TEST_F(LogSegmentsTest, JoiningTheSegmentsOfAnIdleClusterKeepsTheirMoments) {
  for (uint64_t i = 0; i < kJoined; ++i) ASSERT_TRUE(writer_.Write(SegmentOf(9, 9), now_).ok());
  const Chain chain = Listed();
  ASSERT_EQ(chain.segments.size(), 1u);
  EXPECT_EQ(ReadSegment(chain.segments[0])->moments_size(), static_cast<int>(kJoined));
}

TEST_F(LogSegmentsTest, AReaderContinuesWhenItsFilesAreJoined) {
  WriteOneByOne(0, kJoined - 1);
  SegmentReader reader(Listed(), 0);
  ASSERT_TRUE(reader.Next().ok());
  WriteOneByOne(kJoined - 1, kJoined + 1);
  EXPECT_TRUE(ReadAll(&reader).ok());
  EXPECT_EQ(reader.index(), kJoined + 1);
}

TEST_F(LogSegmentsTest, OverlappingSegmentsGiveEachEntryOnceAndReplaceADamagedOne) {
  WriteOneByOne(0, 6);
  ASSERT_TRUE(SegmentWriter(folder_.path()).Write(SegmentOf(2, 8), now_ + absl::Seconds(1)).ok());
  std::ofstream(Listed().segments[3].path) << "The disk has lost the entry with index 4.";
  SegmentReader reader(Listed(), 0);
  EXPECT_TRUE(ReadAll(&reader).ok());
  EXPECT_EQ(reader.index(), 8u);
  EXPECT_EQ(reader.damage().size(), 1u);
}

TEST_F(LogSegmentsTest, EveryChangedByteAndEveryCutIsNoticed) {
  WriteOneByOne(0, 1);
  const SegmentFile file = Listed().segments[0];
  const std::string whole = ReadWholeFile(file.path).bytes;
  for (size_t at = 0; at < whole.size(); ++at) {
    std::string changed = whole;
    changed[at] ^= 1;
    for (const std::string& bytes : {changed, whole.substr(0, at)}) {
      std::ofstream(file.path) << bytes;
      EXPECT_TRUE(absl::IsDataLoss(ReadSegment(file).status())) << at;
    }
  }
}

TEST_F(LogSegmentsTest, ARenamedSegmentCannotFillAGap) {
  WriteOneByOne(0, 3);
  const Chain chain = Listed();
  std::filesystem::remove(chain.segments[1].path);
  EXPECT_FALSE(Listed().Continues(0));
  std::filesystem::copy_file(chain.segments[2].path, chain.segments[1].path);
  SegmentReader reader(Listed(), 0);
  EXPECT_THAT(std::string(ReadAll(&reader).message()), ::testing::HasSubstr("its name promises"));
  EXPECT_EQ(reader.index(), 1u);
}

}  // namespace
}  // namespace cairn::storage
