# Encrypts secret items, and decides who may read them.
cairn_library(cairn_config_secrets WARM
  SOURCES secret_keys.cc secret_reasons.cc secrets.cc
  LINK cairn_crypto cairn_gcm cairn_kernel)
