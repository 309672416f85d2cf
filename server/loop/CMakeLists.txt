# The core loop: clock, turns, timers and worker threads.
cairn_library(cairn_loop
  SOURCES asio_loop.cc memory_trimmer.cc name_lookups.cc system_random.cc timer_heap.cc worker_pool.cc
  LINK cairn_storage_ports cairn_net Threads::Threads)
