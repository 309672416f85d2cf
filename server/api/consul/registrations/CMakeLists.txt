# The routes that change services, checks and nodes.
cairn_library(cairn_consul_registrations WARM
  SOURCES agent_registrations.cc bridge_findings.cc catalog_registration.cc catalog_request.cc check_reports.cc
          field_review.cc instance_changes.cc maintenance.cc other_hosts.cc service_findings.cc
  LINK cairn_consul_shared)
