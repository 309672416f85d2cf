#include "client/cli/config/config_diff.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "client/cli/config/config_text.h"
#include "client/cli/config/line_diff.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

// Lines that are the same around those that differ.
constexpr size_t kContext = 2;

// "a\n" has two lines, the second of them empty: that is how it differs from "a".
std::vector<std::string_view> LinesOf(std::string_view text) {
  std::vector<std::string_view> lines;
  for (size_t end = text.find('\n'); end != std::string_view::npos; end = text.find('\n')) {
    lines.push_back(text.substr(0, end));
    text.remove_prefix(end + 1);
  }
  lines.push_back(text);
  return lines;
}

class Printer {
 public:
  Printer(std::ostream& out, bool colours, bool cuts) : out_(out), colours_(colours), cuts_(cuts) {}

  void Title(const std::string& text) { Coloured("\x1b[1m", text); }

  void Lines(const std::vector<DiffLine>& lines) {
    size_t shown_to = 0;
    for (size_t i = 0; i < lines.size(); ++i) {
      if (!Near(lines, i)) continue;
      if (i > shown_to) out_ << "    …\n";
      shown_to = i + 1;
      const std::string text =
          std::string("  ") + lines[i].sign + " " +
          (cuts_ || lines[i].sign == ' ' ? Cell(lines[i].text) : Printable(lines[i].text));
      if (lines[i].sign == ' ') {
        out_ << text << '\n';
      } else {
        Coloured(lines[i].sign == '-' ? "\x1b[31m" : "\x1b[32m", text);
      }
    }
    if (shown_to > 0 && shown_to < lines.size()) out_ << "    …\n";
  }

 private:
  static bool Near(const std::vector<DiffLine>& lines, size_t at) {
    const size_t first = at < kContext ? 0 : at - kContext;
    const size_t last = std::min(lines.size() - 1, at + kContext);
    for (size_t i = first; i <= last; ++i) {
      if (lines[i].sign != ' ') return true;
    }
    return false;
  }

  void Coloured(std::string_view colour, const std::string& text) {
    if (colours_) {
      out_ << colour << text << "\x1b[0m\n";
    } else {
      out_ << text << '\n';
    }
  }

  std::ostream& out_;
  const bool colours_, cuts_;
};

// "json", "secret json", "hidden"
std::string KindNameOf(const v1::ConfigItem& item) {
  return item.hidden() ? "hidden" : (item.secret() ? "secret " : "") + FormatName(item.format());
}

std::string TitleOf(const v1::ConfigItemChange& change) {
  const std::string key = Printable(change.key());
  if (!change.has_before()) return "added    " + key + " (" + KindNameOf(change.after()) + ")";
  if (!change.has_after()) return "removed  " + key + " (" + KindNameOf(change.before()) + ")";
  const std::string before = KindNameOf(change.before()), after = KindNameOf(change.after());
  const bool nests_alike = std::ranges::equal(change.before().literal_dots(), change.after().literal_dots());
  return "changed  " + key + " (" + (before == after ? after : before + " → " + after) +
         (nests_alike ? ")" : ", nested differently)");
}

}  // namespace

void PrintDiff(std::ostream& out, const v1::ConfigDiff& diff, bool colours, bool is_for_review) {
  Printer printer(out, colours, !is_for_review);
  const auto print = [&printer](const std::string& title, const v1::ConfigItemChange& change) {
    printer.Title(title);
    // The last value in clear often is the secret's first value.
    if (change.before().withheld() || change.after().withheld()) return;
    const auto lines = [](bool there, const v1::ConfigItem& item) {
      return there && !item.hidden() ? LinesOf(item.value()) : std::vector<std::string_view>();
    };
    printer.Lines(
        CompareLines(lines(change.has_before(), change.before()), lines(change.has_after(), change.after())));
  };
  for (const v1::ConfigItemChange& change : diff.items()) print(TitleOf(change), change);
  for (const v1::ConfigItemChange& change : diff.inherited()) {
    const v1::ConfigItem& item = change.has_after() ? change.after() : change.before();
    print(TitleOf(change) + ", inherited from " + Printable(item.from()), change);
  }
  for (const v1::ConfigItem& item : diff.overridden()) {
    if (!is_for_review) break;
    v1::ConfigItemChange change;
    *change.mutable_after() = item;
    print("unused   " + Printable(item.key()) + " of " + Printable(item.from()) +
              ", which a nearer item overrides",
          change);
  }
  if (diff.schema_changed()) printer.Title("another schema");
  if (diff.parents_changed()) printer.Title("other parents");
  if (diff.guard_changed()) printer.Title("another guard");
  if (diff.more()) out << "there are more changes than one answer can hold\n";
  if (diff.items().empty() && !diff.schema_changed() && !diff.parents_changed() && !diff.guard_changed())
    out << "nothing differs\n";
}

}  // namespace cairn::client
