// As precompiled_messages.h, for clients over grpc++.
#include "cmake/precompiled_messages.h"
#include "grpcpp/grpcpp.h"
#include "nlohmann/json.hpp"
#include "proto/cairn/v1/admin.grpc.pb.h"
#include "proto/cairn/v1/config.grpc.pb.h"
#include "proto/cairn/v1/registry.grpc.pb.h"
#include "proto/etcd/rpc.grpc.pb.h"
