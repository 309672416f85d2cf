// Reads how much memory this process uses, and at how much the kernel would kill or stall it.
//
// Thread safety: free functions. They read only the kernel's own files, so they do not wait for a disk.
#ifndef CAIRN_SERVER_CORE_GUARD_PROCESS_MEMORY_H_
#define CAIRN_SERVER_CORE_GUARD_PROCESS_MEMORY_H_

#include <cstdint>
#include <string>

namespace cairn::server {

// Resident memory without the pages of files, which the kernel can take back. 0 if it cannot be read.
uint64_t ReadUsedMemory();

// The lowest limit of the process's control groups, or 0. `root` stands for the root of the file system.
uint64_t ReadControlGroupLimit(const std::string& root = "");
// That limit, or the machine's memory if it is less.
uint64_t ReadMemoryLimit();

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_GUARD_PROCESS_MEMORY_H_
