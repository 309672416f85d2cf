#include "client/snapshot_envelope.h"

#include <fcntl.h>
#include <xxhash.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "common/file.h"

namespace cairn::client {
namespace {

constexpr size_t kMagicBytes = 8;
constexpr size_t kHeaderBytes = kMagicBytes + 4 + 4 + 8 + 8 + 8;

template <typename Integer>
void Append(std::string* bytes, Integer value) {
  for (size_t i = 0; i < sizeof(value); ++i)
    bytes->push_back(static_cast<char>(static_cast<uint64_t>(value) >> (8 * i)));
}

template <typename Integer>
Integer Take(std::string_view* bytes) {
  uint64_t value = 0;
  for (size_t i = 0; i < sizeof(Integer); ++i)
    value |= uint64_t{static_cast<unsigned char>((*bytes)[i])} << (8 * i);
  bytes->remove_prefix(sizeof(Integer));
  return static_cast<Integer>(value);
}

absl::Status ErrorOf(std::string_view doing, const std::string& path) {
  return absl::UnavailableError(absl::StrCat(std::string(doing), " ", path, ": ", std::strerror(errno)));
}

}  // namespace

absl::Status DamagedSnapshot(const std::string& path, std::string_view why) {
  return absl::DataLossError(absl::StrCat(path, ": ", std::string(why),
                                          "; delete it: it is written anew as soon as the cluster answers"));
}

absl::Status WriteSnapshotEnvelope(const std::string& path, const SnapshotFormat& format,
                                   const SnapshotEnvelope& envelope) {
  std::string body;
  body.reserve(2 * sizeof(uint64_t) + envelope.what.size() + envelope.content.size());
  Append<int64_t>(&body, absl::ToUnixMillis(envelope.known_at));
  Append<uint64_t>(&body, envelope.what.size());
  body += envelope.what;
  body += envelope.content;
  std::string bytes(format.magic);
  Append<uint32_t>(&bytes, format.version);
  Append<uint32_t>(&bytes, 0);
  Append<uint64_t>(&bytes, XXH3_64bits(body.data(), body.size()));

  StagedFile file(path);
  if (!file.Create(path + ".new", O_WRONLY | O_TRUNC)) return ErrorOf("cannot create", file.name());
  if (!file.Write(bytes) || !file.Write(body)) return ErrorOf("cannot write", file.name());
  if (!file.Sync()) return ErrorOf("cannot sync", file.name());
  if (!file.Close()) return ErrorOf("cannot close", file.name());
  if (file.Commit()) return absl::OkStatus();
  return ErrorOf(file.renamed() ? "cannot sync the directory of" : "cannot replace", path);
}

absl::StatusOr<SnapshotEnvelope> ReadSnapshotEnvelope(const std::string& path, const SnapshotFormat& format,
                                                      std::string_view what) {
  std::ifstream file(path, std::ios::binary);
  if (!file) {
    return errno == ENOENT ? absl::NotFoundError(absl::StrCat("there is no ", path))
                           : ErrorOf("cannot open", path);
  }
  const std::string bytes((std::istreambuf_iterator<char>(file)), std::istreambuf_iterator<char>());
  const std::string of(format.of);
  std::string_view rest = bytes;
  if (rest.size() < kHeaderBytes || rest.substr(0, kMagicBytes) != format.magic) {
    return DamagedSnapshot(path, absl::StrCat("it is no snapshot of a ", of));
  }
  rest.remove_prefix(kMagicBytes);
  if (const uint32_t version = Take<uint32_t>(&rest); version != format.version) {
    return absl::FailedPreconditionError(
        absl::StrCat(path, ": it is of version ", version, ", this program knows ", format.version));
  }
  (void)Take<uint32_t>(&rest);
  if (Take<uint64_t>(&rest) != XXH3_64bits(rest.data(), rest.size())) {
    return DamagedSnapshot(path, "its checksum is wrong");
  }
  SnapshotEnvelope envelope;
  envelope.known_at = absl::FromUnixMillis(Take<int64_t>(&rest));
  const auto what_bytes = Take<uint64_t>(&rest);
  if (what_bytes > rest.size()) return DamagedSnapshot(path, "it does not hold what it says");
  if (rest.substr(0, what_bytes) != what) {
    return absl::FailedPreconditionError(
        absl::StrCat(path, ": it is of another ", of, " than is asked for; give each its own file"));
  }
  envelope.what = what;
  envelope.content = rest.substr(what_bytes);
  return envelope;
}

}  // namespace cairn::client
