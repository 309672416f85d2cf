foreach(area raft storage auth mvcc rpc transport node watch guard etcd admin http http_registry http_config http_kv v2keys consul metrics registry health config formats client agent balance dns)
  add_subdirectory(${area})
endforeach()
