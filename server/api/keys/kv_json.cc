#include "server/api/keys/kv_json.h"

#include "absl/strings/str_cat.h"
#include "common/utf8.h"

namespace cairn::server {

JsonWriter& WriteKvBytes(const std::string& bytes, JsonWriter& json) {
  return IsUtf8(bytes) ? json.String(bytes) : json.BeginObject().Name("base64").Base64(bytes).EndObject();
}

std::string LeaseText(int64_t lease) {
  return absl::StrCat(absl::Hex(static_cast<uint64_t>(lease), absl::kZeroPad16));
}

JsonWriter& WriteKeyValue(const mvccpb::KeyValue& kv, JsonWriter& json) {
  WriteKvBytes(kv.key(), json.BeginObject().Name("key"));
  WriteKvBytes(kv.value(), json.Name("value"));
  json.Name("createRevision").QuotedNumber(kv.create_revision());
  json.Name("modRevision").QuotedNumber(kv.mod_revision()).Name("version").QuotedNumber(kv.version());
  if (kv.lease() != 0) json.Name("lease").String(LeaseText(kv.lease()));
  return json.EndObject();
}

}  // namespace cairn::server
