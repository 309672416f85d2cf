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
  // A person can be asked: `in` and `err` are a terminal.
  bool interactive = false;
  // A person looks on: `err` is a terminal.
  bool err_is_terminal = false;
  // `out` is a terminal that shows colours, and nobody has asked for none (NO_COLOR).
  bool colours = false;
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_TERMINAL_STREAMS_H_
