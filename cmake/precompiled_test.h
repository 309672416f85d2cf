// As precompiled_server.h, for tests.
#include "cmake/precompiled_server.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
