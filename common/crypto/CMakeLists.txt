# Passwords and certificates, on libxcrypt and OpenSSL.
set(cairn_precompiled base)
cairn_library(cairn_crypto COLD
  SOURCES certificate_authority.cc password.cc secret.cc x509.cc
  LINK cairn_common OpenSSL::Crypto PkgConfig::XCRYPT)
