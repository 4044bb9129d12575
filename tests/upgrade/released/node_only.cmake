# Added to a release's command/CMakeLists.txt by scripts/build-release: its libraries and its
# `rejoin node` as they are, without the simulator and the clients.
add_executable(node_only node_only.cpp src/node_command.cpp src/service_manager.cpp)
target_include_directories(node_only PRIVATE src)
target_link_libraries(node_only PRIVATE rejoin::node CLI11::CLI11 PkgConfig::systemd)
target_link_options(node_only PRIVATE -s)

# Without optimisation, most of the time goes into reading headers.
set(headers <algorithm> <nlohmann/json.hpp> <rejoin/crdt/document.h> <rejoin/crdt/transaction.h>)
target_precompile_headers(rejoin_crdt PRIVATE ${headers})
target_precompile_headers(rejoin_node PRIVATE ${headers} <rejoin/node/node.h>)
