#include "server/services/journal/journal_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <limits>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/file.h"
#include "storage/ports/coding.h"

namespace cairn::server {
namespace {

// The length (4) and the checksum (8) of a record.
constexpr size_t kFrameHeadBytes = 12;

void AppendFrame(const JournalRecord& record, std::string* frames) {
  const size_t head = frames->size();
  frames->resize(head + kFrameHeadBytes);
  record.AppendToString(frames);
  const size_t length = frames->size() - head - kFrameHeadBytes;
  storage::StoreLittle32(frames->data() + head, static_cast<uint32_t>(length));
  storage::StoreLittle64(frames->data() + head + 4,
                         XXH3_64bits(frames->data() + head + kFrameHeadBytes, length));
}

// Returns false if the bytes end with something else than a whole record.
bool VisitFrames(std::string_view bytes, absl::FunctionRef<void(const JournalRecord&)> visit) {
  JournalRecord record;
  while (bytes.size() >= kFrameHeadBytes) {
    const char* head = bytes.data();
    const size_t length = storage::LoadLittle32(head);
    const std::string_view body = bytes.substr(kFrameHeadBytes, length);
    if (body.size() != length || XXH3_64bits(body.data(), length) != storage::LoadLittle64(head + 4) ||
        !record.ParseFromArray(body.data(), static_cast<int>(length)))
      return false;
    visit(record);
    bytes.remove_prefix(kFrameHeadBytes + length);
  }
  return bytes.empty();
}

std::string PrefixOfLane(JournalRecord::Lane lane) {
  return absl::AsciiStrToLower(JournalRecord::Lane_Name(lane)) + ".";
}

std::vector<uint64_t> SegmentNumbersIn(const std::string& folder, JournalRecord::Lane lane) {
  std::vector<uint64_t> numbers;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    const std::string name = at->path().filename().string();
    absl::string_view rest = name;
    if (uint64_t number = 0;
        absl::ConsumePrefix(&rest, PrefixOfLane(lane)) && absl::SimpleAtoi(rest, &number))
      numbers.push_back(number);
  }
  std::ranges::sort(numbers);
  return numbers;
}

}  // namespace

JournalFiles::JournalFiles(HeldDirectory data_dir, Limits limits)
    : data_dir_(std::move(data_dir)), folder_(data_dir_.path() + "/events"), limits_(limits) {}

std::string JournalFiles::PathOf(const Segment& segment) const {
  return absl::StrCat(folder_, "/", PrefixOfLane(segment.lane), segment.number);
}

std::vector<JournalFiles::Segment> JournalFiles::AllSegments() const {
  std::vector<Segment> segments;
  const std::lock_guard lock(mutex_);
  for (const std::deque<Segment>& lane : lanes_) segments.insert(segments.end(), lane.begin(), lane.end());
  return segments;
}

JournalFiles::Loaded JournalFiles::Load(absl::FunctionRef<void(const JournalRecord&)> visit) {
  Loaded loaded;
  std::vector<uint64_t> sequences;
  JournalRecord head;
  for (const JournalRecord::Lane lane :
       {JournalRecord::CHANGES, JournalRecord::INSTANCES, JournalRecord::EXPIRIES, JournalRecord::AUDIT,
        JournalRecord::REFUSALS}) {
    for (const uint64_t number : SegmentNumbersIn(folder_, lane)) {
      Segment segment{lane, number};
      const FileContent file = ReadWholeFile(PathOf(segment));
      segment.bytes = file.bytes.size();
      const auto take = [&](const JournalRecord& record) {
        if (segment.summary.records == 0) segment.lacks_head = record.segments().empty();
        if (!record.segments().empty() && record.sequence() > head.sequence()) head = record;
        loaded.lost = std::max(loaded.lost, record.lost());
        segment.summary.Add(record);
        sequences.push_back(record.sequence());
        visit(record);
      };
      segment.is_closed = file.error != 0 || !VisitFrames(file.bytes, take);
      loaded.damaged += segment.is_closed ? 1 : 0;
      const std::lock_guard lock(mutex_);
      lanes_[lane].push_back(std::move(segment));
    }
  }
  const uint64_t last_sequence = sequences.empty() ? 0 : std::ranges::max(sequences);
  loaded.lost = std::max(
      {loaded.lost, LostWithSegments(head, last_sequence), LostBetweenRecords(std::move(sequences))});
  if (loaded.lost != 0) loaded.holes = MarksAfter(loaded.lost);
  return loaded;
}

uint64_t JournalFiles::LostBetweenRecords(std::vector<uint64_t> sequences) const {
  std::ranges::sort(sequences);
  uint64_t kept_from = 1;  // No lane has dropped a record from here on to make space.
  const std::lock_guard lock(mutex_);
  for (const std::deque<Segment>& lane : lanes_) {
    if (!lane.empty() && lane.front().number > 1)
      kept_from = std::max(kept_from, lane.front().summary.first_sequence);
  }
  uint64_t lost = 0;
  for (const uint64_t sequence : sequences) {
    if (sequence > kept_from) lost = sequence - 1;
    kept_from = std::max(kept_from, sequence + 1);
  }
  return lost;
}

// A damaged or missing segment may have had any record before the next segment of its lane.
uint64_t JournalFiles::LostWithSegments(const JournalRecord& head, uint64_t last_sequence) const {
  uint64_t lost = 0;
  const std::lock_guard lock(mutex_);
  for (int lane = 0; std::cmp_less(lane, kLanes); ++lane) {
    const std::deque<Segment>& segments = lanes_[static_cast<size_t>(lane)];
    const bool is_named = head.segments_size() > 2 * lane + 1;
    const uint64_t oldest = std::max<uint64_t>(is_named ? head.segments(2 * lane) : 0, 1);
    uint64_t expected = is_named ? head.segments(2 * lane + 1) : 0, before_next = last_sequence;
    for (auto segment = segments.rbegin(); segment != segments.rend(); expected = (segment++)->number - 1) {
      if (segment->is_closed || (segment->number < expected && expected >= oldest))
        lost = std::max(lost, before_next);
      if (segment->summary.records > 0) before_next = segment->summary.first_sequence - 1;
      if (segment->lacks_head) lost = std::max(lost, before_next);
    }
    if (expected >= oldest) lost = std::max(lost, before_next);
  }
  return lost;
}

JournalRecord JournalFiles::HeadOf(const Segment& segment, JournalRecord first) const {
  const std::lock_guard lock(mutex_);
  for (const std::deque<Segment>& lane : lanes_) {
    const bool is_own = &lane == &lanes_[segment.lane];
    first.add_segments(!lane.empty() ? lane.front().number : is_own ? segment.number : 0);
    first.add_segments(is_own ? segment.number : lane.empty() ? 0 : lane.back().number);
  }
  return first;
}

JournalMarks JournalFiles::MarksAfter(uint64_t sequence) const {
  JournalMarks marks;
  std::map<uint64_t, JournalPosition> firsts;
  for (const Segment& segment : AllSegments()) {
    marks.Raise(segment.summary.marks);
    if (segment.summary.last_sequence <= sequence) continue;
    VisitFrames(ReadWholeFile(PathOf(segment)).bytes, [&](const JournalRecord& record) {
      if (record.sequence() <= sequence) return;
      JournalPosition& first = firsts.try_emplace(record.source(), PositionOf(record)).first->second;
      first = std::min(first, PositionOf(record));
    });
  }
  for (const auto& [source, first] : firsts) marks.Set(source, first);
  return marks;
}

JournalFiles::Segment JournalFiles::NextSegment(JournalRecord::Lane lane) {
  Segment next{lane, 1};
  {
    const std::lock_guard lock(mutex_);
    if (!lanes_[lane].empty()) {
      const Segment& last = lanes_[lane].back();
      if (!last.is_closed && last.bytes < limits_.segment_bytes) return last;
      next.number = last.number + 1;
    }
  }
  struct statvfs volume{};
  const bool is_short = statvfs(data_dir_.path().c_str(), &volume) == 0 && volume.f_blocks > 0 &&
                        uint64_t{volume.f_bavail} * volume.f_frsize < limits_.least_free_bytes;
  std::vector<std::string> dropped;
  {
    const std::lock_guard lock(mutex_);
    std::deque<Segment>& segments = lanes_[lane];
    const size_t most =
        std::min(limits_.segments[lane], is_short ? std::max<size_t>(segments.size(), 2) : SIZE_MAX);
    for (; segments.size() >= most; segments.pop_front()) dropped.push_back(PathOf(segments.front()));
  }
  for (const std::string& path : dropped) unlink(path.c_str());
  return next;
}

absl::Status JournalFiles::Write(Segment segment, const std::string& frames) {
  const std::string path = PathOf(segment);
  const bool is_new = segment.bytes == 0;
  // Each write opens the file by its name, so a journal that somebody has deleted begins again.
  const bool made_folder = mkdir(folder_.c_str(), 0700) == 0;
  const FileDescriptor file(open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
  const off_t size = file.valid() ? lseek(file.get(), 0, SEEK_END) : -1;
  const bool is_written = size >= 0 && WriteAll(file.get(), frames);
  const absl::Status status = is_written ? absl::OkStatus() : absl::ErrnoToStatus(errno, path);
  segment.is_closed = !is_written && size >= 0 && ftruncate(file.get(), size) != 0;
  if (is_written) segment.bytes = static_cast<uint64_t>(size) + frames.size();

  const std::lock_guard lock(mutex_);
  std::deque<Segment>& segments = lanes_[segment.lane];
  if (!segments.empty() && segments.back().number == segment.number) segments.pop_back();
  segments.push_back(std::move(segment));
  unsynced_.insert(path);
  if (is_new) unsynced_.insert(folder_);
  if (made_folder) unsynced_.insert(data_dir_.path());
  return status;
}

size_t JournalFiles::Append(std::span<const JournalRecordPtr> records, absl::Status* problem) {
  std::array<std::vector<const JournalRecord*>, kLanes> by_lane;
  for (const JournalRecordPtr& record : records) by_lane[record->lane()].push_back(record.get());
  size_t lost = 0;
  for (std::span<const JournalRecord* const> left : by_lane) {
    while (!left.empty()) {
      Segment segment = NextSegment(left.front()->lane());
      std::string frames;
      size_t count = 0;
      for (; count < left.size() && segment.bytes + frames.size() < limits_.segment_bytes; ++count) {
        if (segment.bytes + frames.size() == 0) {
          AppendFrame(HeadOf(segment, *left[count]), &frames);
        } else {
          AppendFrame(*left[count], &frames);
        }
        segment.summary.Add(*left[count]);
      }
      left = left.subspan(count);
      if (absl::Status written = Write(std::move(segment), frames); !written.ok()) {
        *problem = std::move(written);
        lost += count;
      }
    }
  }
  return lost;
}

void JournalFiles::Sync() {
  std::set<std::string> paths;
  {
    const std::lock_guard lock(mutex_);
    paths.swap(unsynced_);
  }
  for (const std::string& path : paths) {
    const FileDescriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (file.valid()) fsync(file.get());
  }
}

void JournalFiles::Select(uint64_t end, JournalSelection* selection) const {
  std::vector<Segment> segments = AllSegments();
  // In this order, the page fills early, and most segments stay unread.
  std::ranges::sort(segments, {}, [is_forward = selection->query().is_forward](const Segment& each) {
    return is_forward ? static_cast<int64_t>(each.summary.first_sequence) : -each.summary.newest_ms;
  });
  for (const Segment& segment : segments) {
    if (segment.summary.first_sequence >= end || !selection->MayWant(segment.lane, segment.summary)) continue;
    size_t found = 0;
    VisitFrames(ReadWholeFile(PathOf(segment)).bytes, [&](const JournalRecord& record) {
      found += record.sequence() <= segment.summary.last_sequence ? 1 : 0;
      if (record.sequence() < end && selection->Wants(record))
        selection->Add(std::make_shared<const JournalRecord>(record));
    });
    // A write has failed, or the file was damaged or deleted since the start.
    if (found < segment.summary.records) selection->NoteHoles(segment.summary.marks);
  }
}

JournalFiles::Reach JournalFiles::ReachOf(JournalRecord::Lane lane) const {
  const std::lock_guard lock(mutex_);
  const auto first = std::ranges::find_if(
      lanes_[lane], [](const Segment& each) { return each.summary.first_sequence != 0; });
  if (first == lanes_[lane].end()) return {std::numeric_limits<int64_t>::max(), false};
  return {first->summary.oldest_ms, first->number > 1};
}

uint64_t JournalFiles::bytes() const {
  const std::lock_guard lock(mutex_);
  uint64_t bytes = 0;
  for (const std::deque<Segment>& lane : lanes_) {
    for (const Segment& segment : lane) bytes += segment.bytes;
  }
  return bytes;
}

}  // namespace cairn::server
