// `cairn auth close`. Until now any caller could add a member or copy the password hashes, so the operator
// reviews the members and the users with role root first.
#include <algorithm>
#include <ostream>
#include <string>
#include <vector>

#include "client/cli/security/answers.h"
#include "client/cli/security/auth_actions.h"
#include "client/cli/security/auth_client.h"
#include "client/cli/security/caller_list.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct CloseReview {
  const v1::ListCallersResponse& callers;
  const etcdserverpb::MemberListResponse& members;
  std::vector<std::string> root_users;
};

std::vector<std::string> UsersWithRoleRoot(const v1::DescribeAccessResponse& access) {
  std::vector<std::string> names;
  for (const v1::AccessUser& user : access.users()) {
    if (std::count(user.roles().begin(), user.roles().end(), kRootName) > 0) names.push_back(user.name());
  }
  return names;
}

void PrintCloseReview(std::ostream& out, const CloseReview& review) {
  PrintCallerList(out, review.callers);
  out << "\nUntil now, any caller could add a member. Check that you know each of these:\n";
  Table table({"ID", "NAME", "PEER URLS"});
  for (const etcdserverpb::Member& member : review.members.members()) {
    table.Add({FormatId(member.id()), Printable(member.name()), NamesAsText(member.peerurls())});
  }
  table.Print(out);
  out << "\nUsers with role root: " << NamesAsText(review.root_users) << '\n'
      << "Until now, any caller could also copy the password hashes. After closing, give the existing users "
         "new "
         "passwords: cairn user passwd NAME\n\n";
}

Json CloseReviewToJson(const CloseReview& review) {
  Json json = CallerListToJson(review.callers);
  json["members"] = Json::array();
  for (const etcdserverpb::Member& member : review.members.members()) {
    json["members"].push_back({{"id", FormatId(member.id())},
                               {"name", member.name()},
                               {"peer_urls", NamesAsJson(member.peerurls())}});
  }
  json["root_users"] = NamesAsJson(review.root_users);
  return json;
}

}  // namespace

int RunAuthClose(Session& session, const AuthArguments& arguments) {
  AuthClient auth(session.client());
  const auto access = auth.Describe();
  if (!access.ok()) return session.Fail(access.status());
  if (!access->enabled()) {
    return FailWithAdvice(session,
                          absl::FailedPreconditionError("authentication is off, so members check no rights"),
                          "run cairn auth setup");
  }
  if (arguments.undo) {
    return ReportOutcome(session, auth.SetOpen(true), {{"open", true}},
                         "The cluster is open: callers without a login may do everything.");
  }
  if (!access->open()) {
    return ReportOutcome(session, absl::OkStatus(), {{"open", false}}, "The cluster is already closed.");
  }

  const auto callers = auth.ListCallers();
  if (!callers.ok()) return session.Fail(callers.status());
  const auto members = session.client().MemberList();
  if (!members.ok()) return session.Fail(members.status());
  const CloseReview review{*callers, *members, UsersWithRoleRoot(*access)};
  // JSON output is one object at the end, so a person who is asked gets the text beside the question.
  if (!session.json()) {
    PrintCloseReview(session.out(), review);
    session.out().flush();
  } else if (session.interactive() && !arguments.yes) {
    PrintCloseReview(session.err(), review);
  }
  absl::Status status =
      session.Confirm("Members will refuse every call that only role anonymous allows now", arguments.yes);
  if (status.ok()) status = auth.SetOpen(false);
  Json json = CloseReviewToJson(review);
  json["open"] = false;
  return ReportOutcome(session, status, json,
                       "The cluster is closed. To open it again: cairn auth close --undo");
}

}  // namespace cairn::client
