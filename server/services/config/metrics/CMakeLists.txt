# The guard on a service's metrics: its rules, its queue of questions, and the client of Prometheus.
cairn_library(cairn_config_metric_guard WARM SOURCES queries.cc rules.cc terms.cc LINK cairn_config_catalog)
cairn_library(cairn_prometheus_client COLD SOURCES prometheus_answer.cc prometheus_client.cc
  LINK cairn_http_client cairn_loop nlohmann_json::nlohmann_json)
