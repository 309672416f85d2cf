#include "client/offline/secret_keys_note.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/format_id.h"

namespace cairn::client {

std::vector<std::string> NoteSecretKeys(Session& session, const std::set<uint64_t>& ids) {
  std::vector<std::string> texts;
  texts.reserve(ids.size());
  for (const uint64_t id : ids) texts.push_back(FormatId(id));
  if (texts.empty()) return texts;
  session.Note(
      absl::StrCat("the secrets need the ", texts.size() == 1 ? "key " : "keys ", absl::StrJoin(texts, ", "),
                   ", which no backup holds: start restored members with the old --secret-key-file"));
  return texts;
}

}  // namespace cairn::client
