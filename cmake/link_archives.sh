#!/usr/bin/env bash
# Runs a link command with the static form of the large C++ libraries. The local build links `cairn` so, because the
# loader would otherwise take longer than most commands. The C libraries, such as OpenSSL, stay shared.
#
# usage: link_archives.sh COMPILER ARGUMENT...
set -euo pipefail
words=()
libraries=()
for word; do
  case ${word##*/} in
    libabsl_*.so* | libaddress_sorting.so* | libctemplate.so* | libgpr.so* | libgrpc*.so* | libprotobuf.so* | \
      libre2.so* | libupb*.so*) libraries+=("${word%.so*}.a") ;;
    librocksdb.so*) libraries+=("${word%.so*}.a" -l:lib{bz2,gflags,lz4,snappy,zstd}.a) ;;
    *.a | *.so | *.so.[0-9]* | -l*) libraries+=("$word") ;;
    *) words+=("$word") ;;
  esac
done
# Use the ordinary command on a system that lacks one of these archives. That command also reports any other error.
"${words[@]}" -Wl,--gc-sections -Wl,--start-group "${libraries[@]}" -Wl,--end-group 2>/dev/null || exec "$@"
