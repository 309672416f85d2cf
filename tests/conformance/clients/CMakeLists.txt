# Third-party clients against three real members, each client a ctest entry. By hand, also against etcd:
#   python3 -m pytest tests/conformance/clients/test_etcdctl.py --server=etcd
function(client_test name)
  # Debian's interpreter: it has Debian's python3-grpcio, python3-etcd3 and python3-pytest.
  add_test(NAME client_${name}
    COMMAND ${time_limit} 600 /usr/bin/python3 -m pytest -q -p no:cacheprovider --tb=short --server=${CAIRN_UNDER_TEST}
            ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(client_${name} PROPERTIES LABELS conformance
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
endfunction()

client_test(etcdctl)
set_property(TEST client_etcdctl APPEND PROPERTY LABELS first)
client_test(python_etcd3)
client_test(cloud_config_client)
client_test(eureka_clients)
client_test(node_etcd3)
client_test(go_clientv3)
needs_packages(client_node_etcd3 client_go_clientv3)
client_test(haproxy)
needs_packages(client_haproxy)

client_test(jetcd)
client_test(spring_calls)
client_test(spring_cloud_consul)
client_test(spring_cloud_netflix)
needs_packages(client_jetcd client_spring_calls client_spring_cloud_consul client_spring_cloud_netflix)
set_tests_properties(client_jetcd client_spring_calls client_spring_cloud_consul client_spring_cloud_netflix
  PROPERTIES SKIP_REGULAR_EXPRESSION "needs Maven and a JDK" ENVIRONMENT_MODIFICATION PYTEST_ADDOPTS=set:-rs)
