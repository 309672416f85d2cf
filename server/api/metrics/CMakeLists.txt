# /metrics, /version and the health endpoints.
cairn_protocol(cairn_metrics WARM
  SOURCES protocol.cc health.cc metrics.cc process_stats.cc
  LINK cairn_http cairn_kernel cairn_transport cairn_watch)
