// The precompiled header of server folders that use sockets or JSON.
#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/tcp.hpp"
#include "boost/asio/post.hpp"
#include "boost/asio/steady_timer.hpp"
#include "cmake/precompiled_messages.h"
#include "nlohmann/json.hpp"
#include "proto/cairn/v1/admin.pb.h"
