# Load balancing: pickers and outlier ejection, without I/O.
cairn_library(cairn_balance
  SOURCES alias_table.cc candidate.cc maglev.cc outlier.cc picker.cc pickers.cc ring_hash.cc smooth_weighted.cc
          zone_first.cc
  LINK absl::span absl::time PkgConfig::XXHASH)
