#include "common/mdns/responder.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"

namespace cairn::mdns {
namespace {

using std::chrono::milliseconds;

// These figures are from RFC 6762, sections 6, 6.7 and 8.3.
constexpr milliseconds kShortestRepeat{1000};
constexpr milliseconds kAnswerDelay{20};
constexpr uint32_t kOneShotTtlSeconds = 10;
constexpr int kAnnouncements = 2;

// Adds an NSEC record for each name that this machine owns (RFC 6762, section 6.1). Others share the names of
// PTR records.
std::set<Record> WithDenials(std::set<Record> records) {
  std::map<std::string, std::string> bitmaps;
  for (const Record& record : records) {
    if (record.type == DnsType::kPtr) continue;
    const auto type = static_cast<uint8_t>(record.type);
    std::string& bitmap = bitmaps[record.name];
    bitmap.resize(std::max<size_t>(bitmap.size(), type / 8 + 1));
    bitmap[type / 8] = static_cast<char>(bitmap[type / 8] | 0x80 >> type % 8);
  }
  for (const auto& [name, bitmap] : bitmaps) {
    std::string data = name;
    data.append(1, '\0').append(1, static_cast<char>(bitmap.size())).append(bitmap);
    records.insert({name, kNsec, std::move(data)});
  }
  return records;
}

}  // namespace

std::string NameOfServiceList() { return server::DnsNameData({"_services", "_dns-sd", "_udp", "local"}); }

void Responder::Budget::Refill(Time now) {
  const int64_t passed = std::min<int64_t>(std::chrono::floor<milliseconds>(now - filled_at).count(), 2000);
  if (passed <= 0) return;
  bytes = std::min(kBytesPerSecond, bytes + passed * kBytesPerSecond / 1000);
  filled_at = now;
}

void Responder::Schedule(Entry& entry, Time earliest) {
  if (entry.sent) earliest = std::max(earliest, *entry.sent + kShortestRepeat);
  entry.due = std::min(entry.due.value_or(earliest), earliest);
  next_due_ = std::min(next_due_, earliest);
}

void Responder::Set(const std::set<Record>& own, Time now) {
  const std::set<Record> records = WithDenials(own);
  // Other machines may have the same entry in the list of services, so it gets no goodbye.
  std::erase_if(entries_, [&, list = NameOfServiceList()](const auto& each) {
    return !records.contains(each.first) && (each.first.name == list || !each.second.sent);
  });
  for (auto& [record, entry] : entries_) {
    if (entry.is_gone || records.contains(record)) continue;
    // A goodbye does not wait, because the process may be about to end.
    entry.is_gone = true;
    entry.due = now;
    next_due_ = std::min(next_due_, now);
  }
  for (const Record& record : records) {
    const auto [place, is_new] = entries_.try_emplace(record);
    Entry& entry = place->second;
    if (!is_new && !entry.is_gone) continue;
    entry.is_gone = false;
    if (record.type == kNsec) continue;
    entry.announcements_left = kAnnouncements;
    Schedule(entry, now);
  }
}

void Responder::AddMatches(const std::string& name, DnsType type, std::set<Record>& found) const {
  for (auto each = entries_.lower_bound({name, DnsType::kA, ""});
       each != entries_.end() && each->first.name == name; ++each) {
    const bool matches = type == DnsType::kAny ? each->first.type != kNsec : each->first.type == type;
    if (matches && !each->second.is_gone) found.insert(each->first);
  }
}

std::set<Record> Responder::AnswersTo(const Query& query) const {
  std::set<std::pair<std::string, DnsType>> questions;
  for (const Question& question : query.questions)
    questions.emplace(absl::AsciiStrToLower(question.name), question.type);
  std::set<Record> answers;
  for (const auto& [name, type] : questions) {
    std::set<Record> matches;
    AddMatches(name, type, matches);
    if (matches.empty()) AddMatches(name, kNsec, matches);
    answers.merge(matches);
  }
  for (const Answer& known : query.known) {
    if (known.ttl_s >= kTtlSeconds / 2)
      answers.erase({absl::AsciiStrToLower(known.record.name), known.record.type, known.record.data});
  }
  return answers;
}

std::set<Record> Responder::AdditionsTo(const std::set<Record>& answers) const {
  const std::string list = NameOfServiceList();
  std::set<Record> of_instances = answers;
  for (const Record& record : answers) {
    if (record.type == DnsType::kPtr && record.name != list)
      AddMatches(record.data, DnsType::kAny, of_instances);
  }
  std::set<Record> additions = of_instances;
  for (const Record& record : of_instances) {
    if (record.type == DnsType::kSrv) AddMatches(record.data.substr(kSrvTargetAt), DnsType::kAny, additions);
  }
  for (const Record& record : answers) additions.erase(record);
  return additions;
}

void Responder::Receive(const Query& query, Time now) {
  std::set<Record> answers = AnswersTo(query);
  answers.merge(AdditionsTo(answers));
  for (const Record& record : answers) Schedule(entries_.at(record), now + kAnswerDelay);
}

std::string Responder::AnswerOneShot(const Query& query, Time now) {
  unicast_.Refill(now);
  if (unicast_.bytes < static_cast<int64_t>(kResponseBytes)) return "";
  const std::set<Record> answers = AnswersTo(query);
  ResponseWriter writer(query.id);
  const auto add_question = [&](const Question& question) { return writer.AddQuestion(question); };
  if (answers.empty() || !std::ranges::all_of(query.questions, add_question)) return "";
  if (std::ranges::all_of(answers,
                          [&](const Record& each) { return writer.AddAnswer({each, kOneShotTtlSeconds}); })) {
    for (const Record& record : AdditionsTo(answers)) writer.AddAdditional({record, kOneShotTtlSeconds});
  } else {
    writer.MarkTruncated();
  }
  unicast_.bytes -= static_cast<int64_t>(writer.bytes().size());
  return writer.bytes();
}

std::vector<std::string> Responder::TakeDue(Time now) {
  if (now < next_due_) return {};
  multicast_.Refill(now);
  // What has waited longest is sent first, so that a flood of queries cannot hold back a goodbye.
  std::vector<std::pair<Time, std::map<Record, Entry>::iterator>> due;
  next_due_ = Time::max();
  for (auto each = entries_.begin(); each != entries_.end(); ++each) {
    const Time time = each->second.due.value_or(Time::max());
    if (time <= now) due.emplace_back(time, each);
    next_due_ = std::min(next_due_, time);
  }
  std::ranges::stable_sort(due, {}, [](const auto& each) { return each.first; });
  std::vector<std::string> packets;
  for (auto next = due.begin();
       next != due.end() && multicast_.bytes >= static_cast<int64_t>(kResponseBytes);) {
    ResponseWriter writer;
    for (; next != due.end(); ++next) {
      auto& [record, entry] = *next->second;
      const bool is_unique = record.type != DnsType::kPtr;
      const Answer answer{record, entry.is_gone ? 0 : kTtlSeconds, is_unique && !entry.is_gone};
      if (!writer.AddAnswer(answer) && !writer.empty()) break;
      if (entry.is_gone) {
        entries_.erase(next->second);
        continue;
      }
      entry.sent = now;
      entry.due.reset();
      entry.announcements_left = std::max(0, entry.announcements_left - 1);
      if (entry.announcements_left > 0) Schedule(entry, now);
    }
    multicast_.bytes -= static_cast<int64_t>(writer.bytes().size());
    packets.push_back(writer.bytes());
  }
  return packets;
}

}  // namespace cairn::mdns
