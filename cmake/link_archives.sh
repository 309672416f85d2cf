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
      libupb*.so*) libraries+=("${word%.so*}.a") ;;
    # Add the libraries that the shared forms of these two bring along.
    libre2.so*) libraries+=("${word%.so*}.a" "${word%/*}"/libabsl_*.a) ;;
    librocksdb.so*) libraries+=("${word%.so*}.a" -l:lib{bz2,gflags,lz4,snappy,zstd}.a) ;;
    *.a | *.so | *.so.[0-9]* | -l*) libraries+=("$word") ;;
    *) words+=("$word") ;;
  esac
done
"${words[@]}" -Wl,--gc-sections -Wl,--start-group "${libraries[@]}" -Wl,--end-group 2>link_archives.log && exit
# Use the ordinary command on a system that lacks one of these archives. That command also reports any other error.
"$@"
echo "cairn uses shared libraries, and so starts more slowly. $PWD/link_archives.log has the reason."
