# Decides on the leader how long a silent instance stays listed.
cairn_library(cairn_listing
  SOURCES expiry_driver.cc expiry_verdict.cc host_marks.cc mass_silence.cc member_loss.cc
          registry_sources.cc taken_addresses.cc
  LINK cairn_lease cairn_registry)
