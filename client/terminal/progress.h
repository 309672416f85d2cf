// A line at the foot of a terminal that shows how far something is; nothing where nobody looks on.
//
// Thread safety: none.
// Lifetime:      borrows the stream. The line is wiped by the destructor.
#ifndef CAIRN_CLIENT_TERMINAL_PROGRESS_H_
#define CAIRN_CLIENT_TERMINAL_PROGRESS_H_

#include <chrono>
#include <cstdint>
#include <ostream>
#include <string>

namespace cairn::client {

class Progress {
 public:
  // `terminal` may be null: then nothing is drawn.
  explicit Progress(std::ostream* terminal) : terminal_(terminal) {}
  ~Progress() { Clear(); }

  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  // "receiving [#####     ] 51 %  12.0 MiB of 23.4 MiB"; drawn ten times a second at most.
  void Bytes(const std::string& doing, uint64_t done, uint64_t total);
  // Any text, at once.
  void Text(const std::string& text);
  // Wipes the line, so that other text can be printed.
  void Clear();

  // True while any Progress has a line there.
  static bool IsShownOn(std::ostream& terminal);

 private:
  void Draw(const std::string& line);

  std::ostream* const terminal_;
  std::chrono::steady_clock::time_point next_draw_;
  bool drawn_ = false;
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_TERMINAL_PROGRESS_H_
