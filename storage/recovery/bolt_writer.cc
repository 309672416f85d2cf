#include "storage/recovery/bolt_writer.h"

#include <span>
#include <utility>

#include "common/check.h"
#include "storage/ports/coding.h"
#include "storage/recovery/bolt_format.h"

namespace cairn::storage {
namespace {

// bbolt panics when it rebalances the only child of a branch.
constexpr size_t kFewestChildren = 2;

size_t PagesForElements(size_t bytes) {
  return (bolt::kPageHeaderBytes + bytes + BoltWriter::kPageBytes - 1) / BoltWriter::kPageBytes;
}

void StorePageHeader(char* page, uint64_t id, uint32_t flags, size_t count, size_t pages) {
  StoreLittle64(page, id);
  StoreLittle32(page + 8, flags | static_cast<uint32_t>(count) << 16);
  StoreLittle32(page + 12, static_cast<uint32_t>(pages - 1));
}

}  // namespace

void BoltWriter::AddBucket(std::string_view name) { buckets_.try_emplace(std::string(name)); }

void BoltWriter::Put(std::string_view bucket, std::string_view key, std::string_view value) {
  const auto found = buckets_.find(bucket);
  CAIRN_CHECK(found != buckets_.end()) << "a row names a bucket that was not added";
  Add(&found->second, 0, {key.size(), value.size()}, key, value);
}

void BoltWriter::Add(Tree* tree, size_t level, Element element, std::string_view key,
                     std::string_view value) {
  if (level == tree->levels.size()) tree->levels.emplace_back();
  Node& node = tree->levels[level];
  const size_t bytes = bolt::kElementBytes + element.key_bytes + element.value_bytes;
  // A full branch leaves one child to its successor, which also gets the new child.
  const size_t kept = level == 0 ? 0 : kFewestChildren - 1;
  const bool full = PagesForElements(node.bytes + bytes) > PagesForElements(node.bytes);
  if (full && node.elements.size() >= kFewestChildren + kept) Spill(tree, level, node.elements.size() - kept);
  node.bytes += bytes;
  node.elements.push_back(element);
  if (!only_counts_) node.data.append(key).append(value);
}

// Writes the first `count` elements of a level as one node, and adds that node to its parent.
void BoltWriter::Spill(Tree* tree, size_t level, size_t count) {
  const Node& node = tree->levels[level];
  const size_t key_bytes = node.elements.front().key_bytes;
  const std::string key = node.data.substr(0, key_bytes);
  Add(tree, level + 1, {.key_bytes = key_bytes, .child = WriteNode(tree, level, count)}, key);
}

uint64_t BoltWriter::WriteNode(Tree* tree, size_t level, size_t count) {
  Node& node = tree->levels[level];
  size_t data_bytes = 0;
  for (const Element& element : std::span(node.elements).first(count))
    data_bytes += element.key_bytes + element.value_bytes;
  const size_t bytes = count * bolt::kElementBytes + data_bytes;
  const uint64_t id = std::exchange(next_page_, next_page_ + PagesForElements(bytes));
  if (!only_counts_) MakePages(*tree, level, count, id);
  node.bytes -= bytes;
  node.data.erase(0, data_bytes);
  node.elements.erase(node.elements.begin(), node.elements.begin() + static_cast<ptrdiff_t>(count));
  return id;
}

// Makes the pages from `id` to next_page_.
void BoltWriter::MakePages(const Tree& tree, size_t level, size_t count, uint64_t id) {
  const Node& node = tree.levels[level];
  const size_t pages = next_page_ - id;
  const size_t begin = pages_.size();
  pages_.resize(begin + pages * kPageBytes);
  char* header = pages_.data() + begin;
  StorePageHeader(header, id, level == 0 ? bolt::kLeaf : bolt::kBranch, count, pages);
  header += bolt::kPageHeaderBytes;
  char* const first = header + count * bolt::kElementBytes;
  char* data = first;
  for (const Element& element : std::span(node.elements).first(count)) {
    const auto position = static_cast<uint32_t>(data - header);
    const auto key_bytes = static_cast<uint32_t>(element.key_bytes);
    if (level == 0) {
      StoreLittle32(header, tree.leaf_flags);
      StoreLittle32(header + 4, position);
      StoreLittle32(header + 8, key_bytes);
      StoreLittle32(header + 12, static_cast<uint32_t>(element.value_bytes));
    } else {
      StoreLittle32(header, position);
      StoreLittle32(header + 4, key_bytes);
      StoreLittle64(header + 8, element.child);
    }
    header += bolt::kElementBytes;
    data += element.key_bytes + element.value_bytes;
  }
  node.data.copy(first, static_cast<size_t>(data - first));
}

// Returns the root's page.
uint64_t BoltWriter::FinishTree(Tree* tree) {
  size_t level = 0;
  for (; level + 1 < tree->levels.size(); ++level) Spill(tree, level, tree->levels[level].elements.size());
  return WriteNode(tree, level, tree->levels[level].elements.size());
}

std::string BoltWriter::Finish() {
  Tree list;
  list.leaf_flags = bolt::kIsBucket;
  for (auto& [name, tree] : buckets_) {
    std::string bucket(bolt::kBucketBytes, '\0');
    StoreLittle64(bucket.data(), FinishTree(&tree));
    Add(&list, 0, {name.size(), bucket.size()}, name, bucket);
  }
  const uint64_t root = FinishTree(&list);

  constexpr uint64_t kFreelistPage = kHeadPages - 1;
  std::string head(kHeadPages * kPageBytes, '\0');
  for (uint64_t id = 0; id < kFreelistPage; ++id) {
    char* page = head.data() + id * kPageBytes;
    StorePageHeader(page, id, bolt::kMeta, 0, 1);
    StoreLittle32(page + bolt::kMagicAt, bolt::kMagic);
    StoreLittle32(page + bolt::kVersionAt, bolt::kVersion);
    StoreLittle32(page + bolt::kPageSizeAt, kPageBytes);
    StoreLittle64(page + bolt::kRootAt, root);
    StoreLittle64(page + bolt::kFreelistAt, kFreelistPage);
    StoreLittle64(page + bolt::kPageCountAt, next_page_);
    StoreLittle64(page + bolt::kTransactionAt, id);
    StoreLittle64(page + bolt::kChecksumAt, bolt::MetaChecksum({page, bolt::kMetaBytes}));
  }
  StorePageHeader(head.data() + kFreelistPage * kPageBytes, kFreelistPage, bolt::kFreelist, 0, 1);
  return head;
}

std::string BoltWriter::TakePages() {
  std::string next;
  next.reserve(pages_.size() + pages_.size() / 8);  // The next call probably takes as many.
  return std::exchange(pages_, std::move(next));
}

}  // namespace cairn::storage
