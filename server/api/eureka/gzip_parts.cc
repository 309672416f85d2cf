#include "server/api/eureka/gzip_parts.h"

#include <zlib.h>

#include <memory>
#include <utility>

#include "common/check.h"
#include "common/compression.h"

namespace cairn::server::eureka {
namespace {

constexpr std::string_view kGzipHeader("\x1f\x8b\x08\0\0\0\0\0\0\xff", 10);
constexpr std::string_view kLastEmptyBlock("\x03\0", 2);
constexpr size_t kMaxStoredBlockBytes = 0xffff;

uint32_t ExtendCrc(uint32_t crc, std::string_view text) {
  return static_cast<uint32_t>(crc32_z(crc, reinterpret_cast<const Bytef*>(text.data()), text.size()));
}

void AppendLowBytes(size_t value, int bytes, std::string* out) {
  for (int i = 0; i < bytes; ++i) out->push_back(static_cast<char>(value >> (8 * i)));
}

}  // namespace

GzipPart CompressPart(std::string_view text) {
  constexpr int kRawWindowBits = -15;  // no header and no checksum
  constexpr int kMemoryLevel = 8;
  constexpr size_t kFlushBytes = 16;  // deflateBound leaves out the marker of Z_SYNC_FLUSH.
  z_stream z{};
  CAIRN_CHECK(deflateInit2(&z, Z_BEST_SPEED, Z_DEFLATED, kRawWindowBits, kMemoryLevel, Z_DEFAULT_STRATEGY) ==
              Z_OK)
      << "zlib: out of memory";
  const std::unique_ptr<z_stream, int (*)(z_stream*)> end(&z, deflateEnd);
  std::string blocks(deflateBound(&z, text.size()) + kFlushBytes, '\0');
  z.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(text.data()));
  z.avail_in = static_cast<uInt>(text.size());
  z.next_out = reinterpret_cast<Bytef*>(blocks.data());
  z.avail_out = static_cast<uInt>(blocks.size());
  CAIRN_CHECK(deflate(&z, Z_SYNC_FLUSH) == Z_OK && z.avail_out > 0) << "zlib's own bound was too small";
  return {blocks.substr(0, z.total_out), ExtendCrc(0, text), text.size()};
}

GzipJoiner::GzipJoiner() : gzip_(kGzipHeader) {}

void GzipJoiner::Add(const GzipPart& part) {
  StorePending();
  gzip_ += part.blocks;
  crc_ = static_cast<uint32_t>(crc32_combine(crc_, part.crc, static_cast<z_off_t>(part.text_bytes)));
  text_bytes_ += part.text_bytes;
}

// RFC 1951, section 3.2.4.
void GzipJoiner::StorePending() {
  for (size_t at = 0; at < pending_.size(); at += kMaxStoredBlockBytes) {
    const std::string_view block = std::string_view(pending_).substr(at, kMaxStoredBlockBytes);
    gzip_.push_back('\0');
    AppendLowBytes(block.size(), 2, &gzip_);
    AppendLowBytes(~block.size(), 2, &gzip_);
    gzip_ += block;
  }
  crc_ = ExtendCrc(crc_, pending_);
  text_bytes_ += pending_.size();
  pending_.clear();
}

Document GzipJoiner::Finish() {
  StorePending();
  gzip_ += kLastEmptyBlock;
  AppendLowBytes(crc_, 4, &gzip_);
  AppendLowBytes(text_bytes_, 4, &gzip_);
  return {std::move(gzip_), text_bytes_};
}

std::string TextOf(const Document& document) {
  std::string text;
  text.reserve(document.text_bytes + (16 << 10));  // Gunzip may grow the text by one block beyond its size.
  CAIRN_CHECK(Gunzip(document.gzip, document.text_bytes, &text) == GunzipResult::kOk)
      << "the parts are not gzip";
  return text;
}

}  // namespace cairn::server::eureka
