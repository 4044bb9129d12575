# The node through whose library scripts/bench nodes writes.
add_executable(embedded_node library/embedded_node.cpp)
target_link_libraries(embedded_node PRIVATE rejoin::node)
rejoin_compile_options(embedded_node)
