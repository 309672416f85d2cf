// As precompiled_base.h, for whoever knows the messages.
#include "cmake/precompiled_base.h"
#include "proto/cairn/v1/config.pb.h"
#include "proto/cairn/v1/registry.pb.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/internal/command.pb.h"
#include "proto/internal/peer.pb.h"
