#include "server/wire/http/http_reply.h"

#include "common/check.h"

namespace cairn::server {

HttpReply::~HttpReply() {
  if (responder_ != nullptr) {
    responder_->Answer(HttpResponse::Text(500, "internal error: the request was not answered\n"));
  }
}

void HttpReply::operator()(HttpResponse response) {
  CAIRN_CHECK(responder_ != nullptr) << "a request is answered once";
  if (times_ != nullptr) times_->Add(rpc::CallTimes::Clock::now() - began_);
  std::exchange(responder_, nullptr)->Answer(std::move(response));
}

HttpStream HttpReply::Stream(HttpResponse head) {
  CAIRN_CHECK(responder_ != nullptr) << "a request is answered once";
  responder_->BeginStream(std::move(head));
  return HttpStream(std::exchange(responder_, nullptr));
}

}  // namespace cairn::server
