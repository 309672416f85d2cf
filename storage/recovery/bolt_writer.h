// Makes the pages of a new bbolt file from sorted rows. Pages come out in the order of the file as soon as
// they are full, so memory holds one page for each level of each bucket. Only the file's head depends on the
// end. Equal calls give equal bytes.
//
// Thread safety: none.
#ifndef CAIRN_STORAGE_RECOVERY_BOLT_WRITER_H_
#define CAIRN_STORAGE_RECOVERY_BOLT_WRITER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::storage {

class BoltWriter {
 public:
  static constexpr size_t kPageBytes = 4096;

  // A writer that only counts makes the same head, but no pages.
  explicit BoltWriter(bool only_counts = false) : only_counts_(only_counts) {}

  void AddBucket(std::string_view name);
  // The bucket must exist, and its keys must ascend. Rows of different buckets may alternate.
  void Put(std::string_view bucket, std::string_view key, std::string_view value);
  // Makes the remaining pages. Returns the head, which precedes all pages of TakePages() in the file.
  std::string Finish();

  // Returns the pages that were made since the last call.
  std::string TakePages();
  // Includes the head.
  uint64_t file_bytes() const { return next_page_ * kPageBytes; }

 private:
  static constexpr uint64_t kHeadPages = 3;  // two meta pages and an empty freelist

  struct Element {
    size_t key_bytes = 0;
    size_t value_bytes = 0;  // only in a leaf
    uint64_t child = 0;      // only in a branch
  };
  struct Node {
    std::vector<Element> elements;
    std::string data;  // the key and the value of each element; empty if the writer only counts
    size_t bytes = 0;  // without the page header
  };
  struct Tree {
    std::deque<Node> levels = std::deque<Node>(1);  // the unfinished node of each level, leaf first
    uint32_t leaf_flags = 0;
  };

  void Add(Tree* tree, size_t level, Element element, std::string_view key, std::string_view value = {});
  void Spill(Tree* tree, size_t level, size_t count);
  uint64_t WriteNode(Tree* tree, size_t level, size_t count);
  void MakePages(const Tree& tree, size_t level, size_t count, uint64_t id);
  uint64_t FinishTree(Tree* tree);

  bool only_counts_;
  std::map<std::string, Tree, std::less<>> buckets_;
  std::string pages_;
  uint64_t next_page_ = kHeadPages;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_RECOVERY_BOLT_WRITER_H_
