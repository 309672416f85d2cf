#include "server/services/journal/journal_files.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <random>
#include <string>
#include <vector>

#include "common/file.h"
#include "gtest/gtest.h"

namespace cairn::server {
namespace {

class JournalFilesTest : public testing::Test {
 protected:
  JournalFilesTest() { EXPECT_NE(mkdtemp(path_.data()), nullptr); }
  ~JournalFilesTest() override { std::filesystem::remove_all(path_); }

  std::unique_ptr<JournalFiles> Open(size_t segments = 1000, uint64_t least_free_bytes = 0) {
    auto files = std::make_unique<JournalFiles>(
        HeldDirectory(path_),
        JournalFiles::Limits{1000, {segments, segments, segments, segments, segments}, least_free_bytes});
    loaded_.clear();
    const JournalFiles::Loaded loaded =
        files->Load([this](const JournalRecord& record) { loaded_.push_back(record.sequence()); });
    damaged_ = loaded.damaged;
    holes_ = loaded.holes;
    return files;
  }

  JournalRecordPtr Add(JournalFiles& files, JournalRecord::Lane lane, uint64_t source = 1,
                       int64_t time_ms = 5) {
    const auto record = std::make_shared<JournalRecord>();
    record->set_lane(lane);
    record->set_sequence(++sequence_);
    record->set_source(source);
    record->set_revision(static_cast<int64_t>(sequence_));
    record->set_time_ms(time_ms);
    record->set_event(std::string(80, 'x'));
    lost_ += files.Append(std::vector<JournalRecordPtr>{record}, &problem_);
    marks_.Raise(*record);
    return record;
  }

  JournalPage Read(const JournalFiles& files, const JournalQuery& query) const {
    JournalSelection selection(query);
    files.Select(sequence_ + 1, &selection);
    return std::move(selection).Finish(marks_);
  }

  std::string path_ = testing::TempDir() + "journal-XXXXXX";
  uint64_t sequence_ = 0;
  JournalMarks marks_;
  JournalMarks holes_;
  std::vector<uint64_t> loaded_;
  size_t damaged_ = 0;
  size_t lost_ = 0;
  absl::Status problem_;
};

TEST_F(JournalFilesTest, AFullLaneDropsOnlyItsOwnOldestRecords) {
  const auto files = Open(/*segments=*/3);
  Add(*files, JournalRecord::CHANGES);
  for (int i = 0; i < 500; ++i) Add(*files, JournalRecord::REFUSALS, 1, 100 + i);
  EXPECT_LT(files->bytes(), 3600U);
  EXPECT_FALSE(files->ReachOf(JournalRecord::CHANGES).has_dropped);
  EXPECT_TRUE(files->ReachOf(JournalRecord::REFUSALS).has_dropped);
  EXPECT_GT(files->ReachOf(JournalRecord::REFUSALS).oldest_ms, 560);
  Open();
  EXPECT_EQ(loaded_.front(), 1U);
  EXPECT_EQ(loaded_.back(), 501U);
  EXPECT_EQ(holes_.Of(1).revision, 0);
  EXPECT_FALSE(Read(*files, {.is_forward = true}).has_hole);
}

TEST_F(JournalFilesTest, ItStopsGrowingOnADiskThatIsShortOfSpace) {
  const auto files = Open(/*segments=*/1000, /*least_free_bytes=*/UINT64_MAX);
  for (int i = 0; i < 500; ++i) Add(*files, JournalRecord::INSTANCES);
  EXPECT_LT(files->bytes(), 2400U);
  EXPECT_EQ(Read(*files, {.limit = 1}).records.at(0)->sequence(), 500U);
}

TEST_F(JournalFilesTest, DamageAtAnyByteHidesOnlyTheRestOfOneSegment) {
  const auto files = Open();
  for (int i = 0; i < 20; ++i) Add(*files, JournalRecord::AUDIT);
  const std::string file = path_ + "/events/audit.1";
  const std::string whole = ReadWholeFile(file).bytes;
  std::filesystem::remove(file);
  Open();
  const auto first_of_next_segment = static_cast<int64_t>(loaded_.front());
  for (size_t at = 0; at < whole.size(); at += 7) {
    std::string damaged = whole;
    damaged[at] = static_cast<char>(damaged[at] ^ 0x40);
    std::ofstream(file) << damaged;
    Open();
    EXPECT_EQ(damaged_, 1U) << at;
    EXPECT_GE(loaded_.size(), 10U) << at;
    EXPECT_EQ(loaded_.back(), 20U) << at;
    EXPECT_EQ(holes_.Of(1).revision, first_of_next_segment) << at;
    EXPECT_TRUE(Read(*files, {.is_forward = true}).has_hole) << at;
  }
}

TEST_F(JournalFilesTest, RecordsThatFollowATornOneAreNotHiddenByIt) {
  for (int i = 0; i < 3; ++i) Add(*Open(), JournalRecord::AUDIT);
  const std::string file = path_ + "/events/audit.1";
  std::filesystem::resize_file(file, std::filesystem::file_size(file) - 5);
  Add(*Open(), JournalRecord::AUDIT);
  Open();
  EXPECT_EQ(loaded_, (std::vector<uint64_t>{1, 2, 4}));
}

TEST_F(JournalFilesTest, AFailedWriteLosesItsRecordsAndLaterOnesWork) {
  const auto files = Open();
  std::ofstream(path_ + "/events") << "no folder";
  Add(*files, JournalRecord::CHANGES);
  EXPECT_EQ(lost_, 1U);
  EXPECT_FALSE(problem_.ok());
  std::filesystem::remove(path_ + "/events");
  Add(*files, JournalRecord::CHANGES);
  EXPECT_TRUE(Read(*files, {.is_forward = true}).has_hole);
  Open();
  EXPECT_EQ(loaded_, std::vector<uint64_t>{2});
  EXPECT_EQ(holes_.Of(1).revision, 2);
}

TEST_F(JournalFilesTest, ACrashBetweenTheWritesOfTwoLanesLeavesAHoleThatEnds) {
  const auto files = Open();
  Add(*files, JournalRecord::AUDIT, /*source=*/2);
  Add(*files, JournalRecord::CHANGES);
  for (int i = 0; i < 30; ++i) Add(*files, JournalRecord::INSTANCES);
  std::filesystem::resize_file(path_ + "/events/changes.1", 0);
  Open();
  EXPECT_EQ(damaged_, 0U);
  EXPECT_EQ(holes_.Of(1).revision, 3);
  EXPECT_EQ(holes_.Of(2).revision, 1);
}

TEST_F(JournalFilesTest, ADeletedSegmentIsAHoleAlsoBeforeThoseThatAnotherLaneHasDropped) {
  const auto files = Open(/*segments=*/4);
  for (int i = 0; i < 25; ++i) Add(*files, JournalRecord::CHANGES);
  for (int i = 0; i < 100; ++i) Add(*files, JournalRecord::INSTANCES);
  for (const char* name : {"changes.1", "changes.2", "changes.3"}) {
    std::filesystem::rename(path_ + "/events/" + name, path_ + "/aside");
    Open();
    EXPECT_GT(holes_.Of(1).revision, 0) << name;
    std::filesystem::rename(path_ + "/aside", path_ + "/events/" + name);
  }
  Open();
  EXPECT_EQ(holes_.Of(1).revision, 0);
  std::filesystem::remove_all(path_ + "/events");
  Add(*files, JournalRecord::CHANGES);
  Open();
  EXPECT_EQ(holes_.Of(1).revision, 126);
}

TEST_F(JournalFilesTest, JoinedPagesFillEachOthersHolesAsFarAsAllReach) {
  const auto files = Open();
  std::vector<JournalRecordPtr> all;
  all.reserve(6);
  for (int i = 0; i < 6; ++i) all.push_back(Add(*files, JournalRecord::CHANGES));
  JournalPage cut{.records = {all[1], all[3]}, .more = true, .next = {}};
  cut.next.Raise(*all[3]);
  const JournalPage joined = JoinPages({}, {{.records = {all[0], all[2], all[5]}, .next = marks_}, cut});
  EXPECT_EQ(joined.records, (std::vector{all[0], all[1], all[2], all[3]}));
  EXPECT_EQ(joined.next.Of(1).revision, 4);
  EXPECT_TRUE(joined.more);
}

TEST_F(JournalFilesTest, PagesOfAnySizeHaveEachMatchOnceAndInOrder) {
  std::mt19937 random(7);
  const auto files = Open();
  const auto matches = [](const JournalRecord& record) { return record.sequence() % 3 != 0; };
  std::vector<JournalRecordPtr> wanted;
  for (int64_t i = 0; i < 400; ++i) {
    // The sources' clocks differ, and many records have the same time.
    const auto lane = static_cast<JournalRecord::Lane>(random() % JournalFiles::kLanes);
    const uint64_t source = 1 + random() % 3;
    const JournalRecordPtr record = Add(*files, lane, source, i / 10 + static_cast<int64_t>(random() % 20));
    if (matches(*record)) wanted.push_back(record);
  }
  for (const bool is_forward : {true, false}) {
    if (!is_forward)
      std::ranges::sort(wanted, std::greater(), [](const JournalRecordPtr& each) { return MomentOf(*each); });
    for (const size_t limit : {1U, 7U, 1000U}) {
      JournalQuery query{.is_forward = is_forward, .limit = limit, .matches = matches};
      std::vector<JournalRecordPtr> found;
      for (bool more = true; more;) {
        const JournalPage page = Read(*files, query);
        found.insert(found.end(), page.records.begin(), page.records.end());
        more = page.more;
        if (is_forward) query.after = JournalMarks(page.next.ToCursor());
        if (!is_forward) query.before = MomentOf(*found.back());
      }
      EXPECT_TRUE(std::ranges::equal(found, wanted, {}, &JournalRecord::sequence, &JournalRecord::sequence))
          << is_forward << " " << limit;
    }
  }
}

}  // namespace

}  // namespace cairn::server
