#include "client/terminal/key_json.h"

#include "client/terminal/text.h"

namespace cairn::client {
namespace {

// Inside of a transaction the header is empty.
void BeginKeyAnswer(JsonPrinter& json, const etcdserverpb::ResponseHeader& header) {
  json->BeginObject();
  if (header.member_id() != 0) json.Tree("header", ToJson(header));
}

template <typename Value>
void WriteNamed(JsonPrinter& json, std::string_view name, const Value& value) {
  json->Name(name);
  WriteJson(json, value);
}

}  // namespace

void WriteJson(JsonPrinter& json, const mvccpb::KeyValue& kv) {
  json->Open(R"({"key":)");
  json.Bytes(kv.key());
  // A deleted key has a revision and nothing else.
  if (kv.version() != 0) {
    json->Open(R"("value":)");
    json.Bytes(kv.value());
    json->Open(R"("create_revision":)").Number(kv.create_revision());
  }
  json->Open(R"("mod_revision":)").Number(kv.mod_revision());
  if (kv.version() != 0) json->Open(R"("version":)").Number(kv.version());
  if (kv.lease() != 0) json.Field("lease", FormatId(static_cast<uint64_t>(kv.lease())));
  json->EndObject();
}

void WriteJson(JsonPrinter& json, const mvccpb::Event& event) {
  json->BeginObject().Name("type").String(event.type() == mvccpb::Event::DELETE ? "delete" : "put");
  WriteNamed(json, "kv", event.kv());
  if (event.has_prev_kv()) WriteNamed(json, "prev_kv", event.prev_kv());
  json->EndObject();
}

void BeginRangeJson(JsonPrinter& json, const etcdserverpb::ResponseHeader& header) {
  BeginKeyAnswer(json, header);
  json->Name("kvs").BeginList();
}

void EndRangeJson(JsonPrinter& json, bool more, int64_t count) {
  json->EndList().Name("more").Bool(more).Name("count").Number(count).EndObject();
}

void WriteJson(JsonPrinter& json, const etcdserverpb::RangeResponse& response) {
  BeginRangeJson(json, response.header());
  for (const mvccpb::KeyValue& kv : response.kvs()) json.Element(kv);
  EndRangeJson(json, response.more(), response.count());
}

void WriteJson(JsonPrinter& json, const etcdserverpb::PutResponse& response) {
  BeginKeyAnswer(json, response.header());
  if (response.has_prev_kv()) WriteNamed(json, "prev_kv", response.prev_kv());
  json->EndObject();
}

void WriteJson(JsonPrinter& json, const etcdserverpb::DeleteRangeResponse& response) {
  BeginKeyAnswer(json, response.header());
  json->Name("deleted").Number(response.deleted());
  if (response.prev_kvs_size() > 0) json.List("prev_kvs", response.prev_kvs());
  json->EndObject();
}

void WriteJson(JsonPrinter& json, const etcdserverpb::ResponseOp& op) {
  json->BeginObject();
  if (op.has_response_range()) WriteNamed(json, "get", op.response_range());
  if (op.has_response_put()) WriteNamed(json, "put", op.response_put());
  if (op.has_response_delete_range()) WriteNamed(json, "del", op.response_delete_range());
  if (op.has_response_txn()) WriteNamed(json, "txn", op.response_txn());
  json->EndObject();
}

void WriteJson(JsonPrinter& json, const etcdserverpb::TxnResponse& response) {
  BeginKeyAnswer(json, response.header());
  json->Name("succeeded").Bool(response.succeeded());
  json.List("responses", response.responses());
  json->EndObject();
}

void WriteJson(JsonPrinter& json, const etcdserverpb::WatchResponse& response) {
  BeginKeyAnswer(json, response.header());
  json.List("events", response.events());
  json->EndObject();
}

}  // namespace cairn::client
