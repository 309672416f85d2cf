#include "client/offline/etcd_status.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "client/offline/secret_keys_note.h"
#include "client/terminal/progress.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"
#include "storage/ports/coding.h"
#include "storage/recovery/bolt_reader.h"
#include "storage/recovery/etcd_import.h"

namespace cairn::client {
namespace {

struct EtcdutlStatus {
  uint32_t hash = 0;
  int64_t revision = 0;
  uint64_t keys = 0;
  uint64_t bytes = 0;
  std::string version = {};
};

// etcdutl counts in powers of 1000, and shows one decimal below 10.
std::string DecimalBytes(uint64_t bytes) {
  auto value = static_cast<double>(bytes);
  const char* unit = "B";
  for (const char* larger : {"kB", "MB", "GB", "TB"}) {
    if (value < 1000) break;
    value /= 1000;
    unit = larger;
  }
  value = std::round(value * 10) / 10;
  return absl::StrFormat("%.*f %s", value < 10 ? 1 : 0, value, unit);
}

// Scripts cut this table at its bars.
void PrintFramedTable(std::ostream& out, const std::vector<std::string>& cells) {
  const std::vector<std::string> headers = {"HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE", "VERSION"};
  std::string frame = "+", head = "|", row = "|";
  for (size_t column = 0; column < headers.size(); ++column) {
    const auto width = static_cast<int>(std::max(headers[column].size(), cells[column].size()));
    frame.append(width + 2, '-').push_back('+');
    absl::StrAppendFormat(&head, " %*s |", width, headers[column]);
    absl::StrAppendFormat(&row, " %*s |", width, cells[column]);
  }
  out << frame << '\n' << head << '\n' << frame << '\n' << row << '\n' << frame << '\n';
}

int PrintEtcdutlStatus(Session& session, const EtcdutlStatus& status, const std::string& write_out) {
  const std::string version = Printable(status.version);
  const std::vector<std::string> cells = {absl::StrCat(absl::Hex(status.hash)), absl::StrCat(status.revision),
                                          absl::StrCat(status.keys), DecimalBytes(status.bytes), version};
  if (write_out == "json") {
    session.PrintJson({{"hash", status.hash},
                       {"revision", status.revision},
                       {"totalKey", status.keys},
                       {"totalSize", status.bytes},
                       {"version", version}});
  } else if (write_out == "fields") {
    session.out() << "\"Hash\" : " << status.hash << "\n\"Revision\" : " << status.revision
                  << "\n\"Keys\" : " << status.keys << "\n\"Size\" : " << status.bytes
                  << "\n\"Version\" : " << version << '\n';
  } else if (write_out == "table") {
    PrintFramedTable(session.out(), cells);
  } else {
    session.out() << absl::StrJoin(cells, ", ") << '\n';
  }
  return kExitOk;
}

void PrintEtcdContents(Session& session, const storage::BoltFile& file, const storage::EtcdContents& contents,
                       const std::vector<std::string>& secret_keys) {
  const std::string sum = absl::BytesToHexString(file.sha256());
  const std::string version = Printable(contents.storage_version);
  if (session.json()) {
    return session.PrintJson({{"file", file.path()},
                              {"form", "etcd"},
                              {"bytes", file.bytes()},
                              {"sha256", sum},
                              {"has_checksum", file.ends_with_sha256()},
                              {"storage_version", version},
                              {"from_cairn", contents.from_cairn},
                              {"revision", contents.revision.value()},
                              {"compact_revision", contents.compact_revision.value()},
                              {"keys", contents.keys},
                              {"leases", contents.leases},
                              {"users", contents.users},
                              {"roles", contents.roles},
                              {"auth_enabled", contents.auth_enabled},
                              {"secret_keys", secret_keys}});
  }
  session.out() << file.path() << (file.ends_with_sha256() ? " is whole: " : " is readable: ")
                << FormatBytes(static_cast<int64_t>(file.bytes())) << ", sha256 " << sum << '\n';
  if (contents.from_cairn) {
    session.out() << "Saved by cairn in etcd's form, at feature level " << storage::NumberOf(contents.level);
  } else {
    session.out() << "Snapshot of etcd " << (version.empty() ? "3.5 or older" : version);
  }
  session.out() << "\n\n";
  Table facts({">KEYS", ">REVISION", ">COMPACTED", ">LEASES", ">USERS", ">ROLES", "AUTHENTICATION"});
  facts.Add({absl::StrCat(contents.keys), absl::StrCat(contents.revision.value()),
             absl::StrCat(contents.compact_revision.value()), absl::StrCat(contents.leases),
             absl::StrCat(contents.users), absl::StrCat(contents.roles),
             contents.auth_enabled ? "on" : "off"});
  facts.Print(session.out());
}

}  // namespace

int ShowEtcdSnapshot(Session& session, const std::string& path, const std::string& write_out) {
  auto progress = std::make_unique<Progress>(session.progress());
  const auto fail = [&](const absl::Status& status) {
    progress.reset();
    return session.Fail(status);
  };
  const absl::StatusOr<std::unique_ptr<storage::BoltFile>> file = storage::BoltFile::Open(
      path, [&](uint64_t done, uint64_t total) { progress->Bytes("reading", done, total); });
  if (!file.ok()) return fail(file.status());
  const absl::StatusOr<storage::EtcdImport> checked = storage::EtcdImport::Check(
      **file, [&](uint64_t done, uint64_t total) { progress->Bytes("checking", done, total); });
  if (!checked.ok()) return fail(checked.status());
  absl::StatusOr<uint32_t> hash = uint32_t{0};
  if (!write_out.empty()) hash = storage::EtcdStatusHash(**file);
  if (!hash.ok()) return fail(hash.status());
  progress.reset();

  const storage::EtcdContents& contents = checked->contents();
  for (const std::string& warning : contents.warnings) session.Note(warning);
  if (const absl::Status limits = checked->CheckLimits(/*keep_auth=*/true); !limits.ok()) {
    session.Note(std::string(limits.message()));
  }
  const std::vector<std::string> secret_keys = NoteSecretKeys(session, contents.secret_keys);
  if (write_out.empty()) {
    PrintEtcdContents(session, **file, contents, secret_keys);
    return kExitOk;
  }
  return PrintEtcdutlStatus(
      session,
      {*hash, contents.revision.value(), contents.keys, (*file)->used_bytes(), contents.storage_version},
      write_out);
}

int ShowAsEtcdutl(Session& session, const storage::BackupContents& backup, const std::string& write_out) {
  const auto first_bytes = static_cast<uint32_t>(storage::LoadBig64(backup.info.sha256.data()) >> 32);
  return PrintEtcdutlStatus(
      session, {first_bytes, backup.info.manifest.revision.value(), backup.keys, backup.info.bytes},
      write_out);
}

}  // namespace cairn::client
