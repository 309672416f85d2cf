// Joins parts that were compressed separately into one gzip stream. A list in which one instance has changed
// then needs only one part compressed again. Several gzip members in a row would not do, because some clients
// read only the first.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_API_EUREKA_GZIP_PARTS_H_
#define CAIRN_SERVER_API_EUREKA_GZIP_PARTS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace cairn::server::eureka {

struct GzipPart {
  std::string blocks;  // deflate blocks that end on a whole byte; none is marked as the last
  uint32_t crc = 0;    // of the text
  size_t text_bytes = 0;
};

GzipPart CompressPart(std::string_view text);

struct Document {
  std::string gzip;
  size_t text_bytes = 0;
  bool is_compact = false;  // Compressing it again would gain nothing.
};

std::string TextOf(const Document& document);

class GzipJoiner {
 public:
  GzipJoiner();

  // Adds a short text without compressing it.
  void Add(std::string_view text) { pending_ += text; }
  void Add(const GzipPart& part);

  // Ends the use of the object.
  Document Finish();

 private:
  void StorePending();

  std::string gzip_;
  std::string pending_;
  uint32_t crc_ = 0;
  size_t text_bytes_ = 0;  // without pending_
};

}  // namespace cairn::server::eureka

#endif  // CAIRN_SERVER_API_EUREKA_GZIP_PARTS_H_
