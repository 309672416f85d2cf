# /metrics, /version and the health endpoints.
cairn_library(cairn_metrics
  SOURCES health.cc metrics.cc process_stats.cc
  LINK cairn_http cairn_kernel cairn_transport cairn_watch)
