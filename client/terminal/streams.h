// The standard streams of a command. This header needs no gRPC, so that main.cc compiles quickly.
#ifndef CAIRN_CLIENT_TERMINAL_STREAMS_H_
#define CAIRN_CLIENT_TERMINAL_STREAMS_H_

#include <istream>
#include <ostream>

namespace cairn::client {

struct Streams {
  std::istream& in;
  std::ostream& out;
  std::ostream& err;
  // True if `in` and `err` are a terminal, so that a command may ask questions.
  bool interactive = false;
  // True if `err` is a terminal.
  bool err_is_terminal = false;
  // True if `out` is a terminal that shows colours, and NO_COLOR is unset or empty.
  bool colours = false;
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_TERMINAL_STREAMS_H_
