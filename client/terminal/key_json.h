// The form of `-o json` for answers that carry keys.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_TERMINAL_KEY_JSON_H_
#define CAIRN_CLIENT_TERMINAL_KEY_JSON_H_

#include <ostream>

#include "client/terminal/json_printer.h"
#include "proto/etcd/rpc.pb.h"

namespace cairn::client {

void WriteJson(JsonPrinter& json, const mvccpb::KeyValue& kv);
void WriteJson(JsonPrinter& json, const mvccpb::Event& event);
void WriteJson(JsonPrinter& json, const etcdserverpb::RangeResponse& response);
void WriteJson(JsonPrinter& json, const etcdserverpb::PutResponse& response);
void WriteJson(JsonPrinter& json, const etcdserverpb::DeleteRangeResponse& response);
void WriteJson(JsonPrinter& json, const etcdserverpb::ResponseOp& op);
void WriteJson(JsonPrinter& json, const etcdserverpb::TxnResponse& response);
void WriteJson(JsonPrinter& json, const etcdserverpb::WatchResponse& response);

// For a range that arrives in pages. The caller writes the keys between these calls.
void BeginRangeJson(JsonPrinter& json, const etcdserverpb::ResponseHeader& header);
void EndRangeJson(JsonPrinter& json, bool more, int64_t count);

template <typename Response>
void PrintKeyJson(std::ostream& out, const Response& response) {
  JsonPrinter json(out);
  WriteJson(json, response);
}

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_TERMINAL_KEY_JSON_H_
