// Generated snapshots of etcd with seeded damage. Each file must be refused with a clear error, or give a
// state that loads and can be exported. The sanitizers watch the reads.
#include <algorithm>
#include <array>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "storage/recovery/sha256.h"
#include "tests/unit/storage/recovery/etcd_file_builder.h"

namespace cairn::storage {
namespace {

constexpr uint64_t kFuzzedFiles = 20;
constexpr int kDamagesOfAFile = 100;

// Moves each small bucket into the list of buckets, as bbolt does. The writer gives every bucket a page.
void InlineSmallBuckets(const BoltBuckets& buckets, std::string* file) {
  BoltRows list;
  const size_t root = LoadLittle64(file->data() + bolt::kRootAt);
  const std::string page = file->substr(root * kTestPageBytes, kTestPageBytes);
  size_t data = bolt::kPageHeaderBytes + buckets.size() * bolt::kElementBytes;
  for (const auto& [name, rows] : buckets) {
    std::string& value = list[name] = page.substr(data + name.size(), bolt::kBucketBytes);
    data += name.size() + bolt::kBucketBytes;
    size_t bytes = bolt::kPageHeaderBytes;
    for (const auto& [key, content] : rows) bytes += bolt::kElementBytes + key.size() + content.size();
    if (bytes > 300) continue;
    value = std::string(bolt::kBucketBytes, '\0') +
            file->substr(LoadLittle64(value.data()) * kTestPageBytes, bytes);
  }
  const std::string other = BoltBytes({{"list", list}});
  std::string leaf = other.substr(PagesWith(bolt::kLeaf, other).front() * kTestPageBytes, kTestPageBytes);
  StoreLittle64(leaf.data(), root);
  for (size_t i = 0; i < list.size(); ++i) {
    StoreLittle32(leaf.data() + bolt::kPageHeaderBytes + i * bolt::kElementBytes, bolt::kIsBucket);
  }
  file->replace(root * kTestPageBytes, kTestPageBytes, leaf);
}

class EtcdFileFuzzer {
 public:
  explicit EtcdFileFuzzer(uint64_t seed) : random_(seed) {}

  BoltBuckets Generate() {
    EtcdFileBuilder file;
    for (int64_t id = 1; id <= 3; ++id) file.Lease(id, 60);
    file.User("root", "root");
    file.Role("root", static_cast<int>(Below(40)));
    file.buckets["auth"] = {{"authEnabled", "\1"}, {"authRevision", etcd::EncodeNumber(4)}};
    std::map<std::string, std::pair<int64_t, int64_t>> live;  // create revision and version
    int64_t revision = 2;
    for (size_t left = 20 + Below(60); left > 0; --left, revision += static_cast<int64_t>(Below(2))) {
      const std::string key = "key" + std::to_string(Below(20));
      if (Below(4) == 0 && live.erase(key) > 0) {
        file.Delete(revision, key);
        continue;
      }
      auto& [created, version] = live.try_emplace(key, revision, 0).first->second;
      const std::string value(Below(20) == 0 ? 5000 : Below(300), 'v');
      file.Put(revision, key, created, ++version, static_cast<int64_t>(Below(4)), value);
    }
    file.Mark(etcd::kScheduledCompactRow, static_cast<int64_t>(Below(revision)));
    return file.buckets;
  }

  void Damage(std::string* file) {
    const size_t pages = file->size() / kTestPageBytes;
    const std::vector<size_t> branches = PagesWith(bolt::kBranch, *file);
    char* page = file->data() + Below(pages) * kTestPageBytes;
    switch (Below(7)) {
      case 0:  // A child leads to any page, which can close a cycle.
        if (branches.empty()) break;
        page = file->data() + branches[Below(branches.size())] * kTestPageBytes;
        StoreLittle64(page + bolt::kPageHeaderBytes + Below(2) * bolt::kElementBytes + 8, Below(pages + 1));
        break;
      case 1:  // a field of the page's header or of an element
        StoreLittle32(page + 4 * Below(16), OddNumber(pages));
        break;
      case 2: {
        const size_t meta = Below(2);
        StoreLittle32(file->data() + meta * kTestPageBytes + bolt::kVersionAt + 4 * Below(13),
                      OddNumber(pages));
        RenewMetaChecksum(file, meta);
        break;
      }
      case 3:  // The last page is the list of buckets, with the inline buckets.
        page = file->data() + (pages - 1) * kTestPageBytes;
        StoreLittle32(page + Below(700), OddNumber(pages));
        break;
      case 4:
        std::fill_n(page + 512 * Below(8), 512, '\0');
        break;
      case 5:
        file->replace(Below(pages) * kTestPageBytes, kTestPageBytes, std::string(page, kTestPageBytes));
        break;
      default:
        page[Below(600)] ^= static_cast<char>(1 << Below(8));
    }
  }

  // The pages stay sound, so the damage reaches the import.
  void DamageRow(BoltBuckets* buckets) {
    BoltRows& rows = std::next(buckets->begin(), static_cast<int>(Below(buckets->size())))->second;
    if (rows.empty()) return;
    auto row = rows.extract(std::next(rows.begin(), static_cast<int>(Below(rows.size()))));
    std::string& part = Below(3) == 0 || row.mapped().empty() ? row.key() : row.mapped();
    const size_t at = Below(std::min<size_t>(part.size(), 24));
    if (Below(4) == 0) {
      part.resize(at + 1);
    } else {
      part[at] = static_cast<char>(OddNumber(256));
    }
    if (Below(8) > 0) rows.insert(std::move(row));
  }

  size_t Below(size_t bound) { return random_() % bound; }

 private:
  uint32_t OddNumber(size_t small_bound) {
    constexpr std::array<uint32_t, 8> kEdges = {0,          1,          0xff,       4096,
                                                0xffff0002, 0x7fffffff, 0xfffffff0, 0xffffffff};
    return Below(2) == 0 ? kEdges[Below(kEdges.size())] : static_cast<uint32_t>(Below(small_bound + 2));
  }

  std::mt19937_64 random_;
};

TEST(EtcdFilesFuzzTest, ADamagedFileIsRefusedOrLoads) {
  int refused = 0, loaded = 0;
  for (uint64_t seed = 1; seed <= kFuzzedFiles; ++seed) {
    EtcdFileFuzzer fuzzer(seed);
    BoltBuckets sound = fuzzer.Generate();
    // Every fourth file also has the bucket `cairn`.
    if (seed % 4 == 0) {
      sound = BoltScratch().Read(Exported(ImportedState::From(BoltBytes(sound)).value()).value()).value();
    }
    std::string sound_bytes = BoltBytes(sound);
    InlineSmallBuckets(sound, &sound_bytes);
    ASSERT_TRUE(BoltScratch().Read(sound_bytes).value() == sound) << "seed " << seed;
    ASSERT_TRUE(ImportedState::From(sound_bytes).ok()) << "seed " << seed;

    for (int round = 0; round < kDamagesOfAFile; ++round) {
      SCOPED_TRACE(testing::Message() << "seed " << seed << ", round " << round);
      std::string bytes = sound_bytes;
      if (round % 3 == 0) {
        BoltBuckets buckets = sound;
        fuzzer.DamageRow(&buckets);
        bytes = BoltBytes(buckets);
      } else {
        for (size_t left = 1 + fuzzer.Below(3); left > 0; --left) fuzzer.Damage(&bytes);
      }
      const bool cut = round % 10 == 1;
      if (cut) bytes.resize(fuzzer.Below(bytes.size()));

      const absl::StatusOr<std::shared_ptr<ImportedState>> state = ImportedState::From(bytes);
      if (!state.ok()) {
        ASSERT_TRUE(absl::IsDataLoss(state.status()) || absl::IsFailedPrecondition(state.status()))
            << state.status();
        ASSERT_NE(state.status().message().find("etcd.db"), std::string::npos) << state.status();
        ++refused;
        continue;
      }
      ASSERT_FALSE(cut);
      ASSERT_EQ((*state)->store->key_count(), (*state)->contents.keys);
      if (++loaded % 10 > 0) continue;
      const auto again = ImportedState::From(Exported(*state).value());
      ASSERT_TRUE(again.ok()) << again.status();
      ASSERT_EQ((*again)->contents.keys, (*state)->contents.keys);
      ASSERT_EQ((*again)->contents.revision, (*state)->contents.revision);
    }
  }
  EXPECT_GT(refused, 500);
  EXPECT_GT(loaded, 200);
}

TEST(EtcdFilesFuzzTest, TheSha256RevealsEveryDamage) {
  EtcdFileFuzzer fuzzer(99);
  const std::string sound = BoltBytes(fuzzer.Generate());
  Sha256 sha256;
  sha256.Add(sound);
  const std::string checksum = sha256.Finish();
  const BoltScratch scratch;
  ASSERT_TRUE(scratch.Open(sound + checksum).ok());
  for (int round = 0; round < 200; ++round) {
    std::string bytes = sound;
    fuzzer.Damage(&bytes);
    EXPECT_EQ(scratch.Open(bytes + checksum).ok(), bytes == sound) << "round " << round;
  }
}

}  // namespace
}  // namespace cairn::storage
