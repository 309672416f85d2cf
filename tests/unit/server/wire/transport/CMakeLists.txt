cairn_test(transport_test SOURCES peer_codec_test.cc transport_members_test.cc transport_test.cc LINK cairn_transport cairn_storage LABELS unit sanitized threads)
