# Rules of the tree, each a test.
foreach(rule raft-is-pure no-sleeps-in-tests no-machine-paths no-wall-clock one-definition formatted)
  add_test(NAME tree_${rule} COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_tree.py ${rule} ${CMAKE_SOURCE_DIR})
  set_tests_properties(tree_${rule} PROPERTIES LABELS tree)
endforeach()

add_test(NAME tree_folder-order COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/folder_order.py)
set_tests_properties(tree_folder-order PROPERTIES LABELS tree)

# What ./run builds where nothing is built yet, from nothing but its packages.
add_test(NAME tree_builds-without-tests
         COMMAND sh -c "cmake -G Ninja -DCAIRN_TESTS=OFF -DCAIRN_BENCHMARKS=OFF -S ${CMAKE_SOURCE_DIR} -B without_tests && \
ninja -C without_tests -n cairnd cairn simulate")
set_tests_properties(tree_builds-without-tests PROPERTIES LABELS tree)
