#include "server/api/shared/watch_events.h"

#include "absl/strings/str_cat.h"
#include "server/wire/http/http_error.h"
#include "server/wire/http/message_routes.h"

namespace cairn::server {

std::shared_ptr<const WrittenEvent> EventTexts::Of(const std::shared_ptr<const std::string>& response) {
  AnswerKey key = KeyOf(response.get());
  if (auto known = written.Find(key)) return known;
  return written.Keep(std::move(key), {response, write(*response)});
}

bool WatchEventStream::OnResponse(std::shared_ptr<const std::string> response) {
  if (response->size() <= kMaxJsonBytesOnLoop) return Send(texts_->Of(response)->text);
  AnswerKey key = EventTexts::KeyOf(response.get());
  if (const auto known = texts_->written.Find(key)) return Send(known->text);
  auto write = [write = texts_->write, response] { return WrittenEvent{response, write(*response)}; };
  awaits_text_ = true;
  SharedAnswers<WrittenEvent>::Done done = lifetime_.Guard([this](const auto& event) { OnText(event); });
  // Each stream waits for at most one text, so these jobs need no limit.
  if (!texts_->written.Join(key, caller_, done))
    texts_->written.WriteOnWorker(
        worker_, {.key = std::move(key), .caller = caller_, .write = std::move(write)}, std::move(done));
  return false;
}

void WatchEventStream::OnText(const absl::StatusOr<std::shared_ptr<const WrittenEvent>>& event) {
  awaits_text_ = false;
  if (!event.ok()) return End(event.status());
  if (Send((*event)->text)) OnWritable();
}

void WatchEventStream::OnWritable() {
  if (watch_ != nullptr && !awaits_text_) watch_->Resume();
}

}  // namespace cairn::server
