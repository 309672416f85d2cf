// Turns a record of the journal into the event that people and receivers get.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_EVENTS_EVENT_TEXT_H_
#define CAIRN_SERVER_SERVICES_EVENTS_EVENT_TEXT_H_

#include <span>
#include <string>
#include <string_view>

#include "proto/cairn/v1/events.pb.h"
#include "server/services/journal/journal_query.h"

namespace cairn::server {

struct EventType {
  std::string_view name;
  JournalRecord::Lane lane;
  // Each $NAME stands for a field of the event. The author and the cause follow it.
  std::string_view sentence;
};
std::span<const EventType> EventTypes();

// Returns the event with all fields but `text`.
v1::Event EventOfRecord(const JournalRecord& record);

// `quote` gets each text that comes from a user.
using Quote = std::string (*)(std::string_view text);
std::string SentenceOf(const v1::Event& event, Quote quote);

// For a terminal or a page.
std::string QuotePlainly(std::string_view text);
// For Slack's and Markdown's syntax: in the result, the text can neither mention, link nor format.
std::string QuoteForChat(std::string_view text);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_EVENTS_EVENT_TEXT_H_
