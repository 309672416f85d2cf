#include "server/api/zookeeper/client_reports.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/url.h"
#include "server/api/zookeeper/connection.h"

namespace cairn::zookeeper {
namespace {

const char* AbbreviationOf(Op op) {
  constexpr std::pair<Op, const char*> kAbbreviations[] = {
      {Op::kError, "SESS"},         {Op::kPing, "PING"},          {Op::kCreate, "CREA"},
      {Op::kCreate2, "CREA"},       {Op::kCreateTtl, "CREA"},     {Op::kCreateContainer, "CREA"},
      {Op::kDelete, "DELE"},        {Op::kSetData, "SETD"},       {Op::kSetAcl, "SETA"},
      {Op::kMulti, "MULT"},         {Op::kMultiRead, "MLTR"},     {Op::kExists, "EXIS"},
      {Op::kGetData, "GETD"},       {Op::kGetAcl, "GETA"},        {Op::kGetChildren, "GETC"},
      {Op::kGetChildren2, "GETC"},  {Op::kSync, "SYNC"},          {Op::kSetWatches, "SETW"},
      {Op::kSetWatches2, "SETW"},   {Op::kAddWatch, "ADDW"},      {Op::kCheckWatches, "CHKW"},
      {Op::kRemoveWatches, "REMW"}, {Op::kGetEphemerals, "GETE"}, {Op::kCloseSession, "CLOS"}};
  for (const auto& [known, abbreviation] : kAbbreviations) {
    if (known == op) return abbreviation;
  }
  return "NA";
}

std::string AddressOfClient(const Connection& connection) {
  const Peer& peer = connection.access().peer();
  return "/" + server::Url{.host = peer.address, .port = peer.port}.HostPort();
}

// The latencies are those of writes.
std::string SessionFields(const Hub& hub, const Connection& connection) {
  const ConnectionStats& stats = connection.stats();
  const CommandTimes& times = stats.commands;
  const auto ms = [](absl::Duration time) { return absl::ToInt64Milliseconds(time); };
  const int64_t loop_start_ms = hub.dependencies().unix_ms() - ms(hub.kernel().loop().Now());
  return absl::StrFormat(
      ",sid=0x%x,lop=%s,est=%d,to=%d,lcxid=0x%x,lzxid=0x%x,lresp=%d,llat=%d,minlat=%d,avglat=%d,maxlat=%d",
      connection.session(), AbbreviationOf(stats.last_op), loop_start_ms + ms(stats.opened_at),
      ms(connection.timeout()), stats.last_xid, stats.last_zxid, loop_start_ms + ms(stats.sent_at),
      ms(times.last), ms(times.min), ms(times.sum / std::max<uint64_t>(times.count, 1)), ms(times.max));
}

}  // namespace

std::string ReportConnections(const Hub& hub, Detail detail) {
  std::string text;
  for (const auto& [id, connection] : hub.connections()) {
    const bool shows_session = detail == Detail::kFull && connection->session() != 0;
    // The number in brackets is 1 while the server reads from the socket.
    absl::StrAppendFormat(&text, " %s[%d](queued=%d,recved=%d,sent=%d%s)\n", AddressOfClient(*connection),
                          connection->wants_input(), connection->is_waiting(), connection->stats().received,
                          connection->stats().sent, shows_session ? SessionFields(hub, *connection) : "");
  }
  return text + "\n";
}

std::string ReportSessions(const Hub& hub, const SessionPage& page, const server::Visible& visible) {
  std::string text = absl::StrCat("SessionTracker dump:\nGlobal Sessions(", page.sessions.size(), "):\n");
  std::string nodes;
  int owners = 0;
  for (const SessionPage::Session& session : page.sessions) {
    absl::StrAppendFormat(&text, "0x%x\t%dms\n", session.id, session.timeout_ms);
    if (session.ephemerals.empty()) continue;
    ++owners;
    absl::StrAppendFormat(&nodes, "0x%x:\n", session.id);
    // A node's path has no control characters.
    for (const std::string& path : session.ephemerals) {
      if (visible.Node(path)) absl::StrAppend(&nodes, "\t", path, "\n");
    }
  }
  if (page.more) text += "Further sessions are left out: run cairn zookeeper sessions\n";
  absl::StrAppend(&text, "ephemeral nodes dump:\nSessions with Ephemerals (", owners, "):\n", nodes,
                  "Connections dump:\n");
  for (const auto& [id, connection] : hub.connections())
    absl::StrAppendFormat(&text, "\tip: %s sessionId: 0x%x\n", AddressOfClient(*connection),
                          connection->session());
  return text;
}

std::string ReportWatches(const Watches& watches) {
  return absl::StrFormat("%d connections watching %d paths\nTotal watches:%d\n", watches.connections(),
                         watches.paths(), watches.size());
}

}  // namespace cairn::zookeeper
