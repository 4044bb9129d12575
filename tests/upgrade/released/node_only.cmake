# Added to a release's command/CMakeLists.txt by packaging/build-release: its libraries and its
# `rejoin node`, `backup` and `restore` as they are, without the simulator and the other commands.
add_executable(node_only node_only.cpp src/node_command.cpp src/service_manager.cpp)
target_include_directories(node_only PRIVATE src)
target_link_libraries(node_only PRIVATE rejoin::node CLI11::CLI11
                                        $<TARGET_NAME_IF_EXISTS:PkgConfig::systemd>)
target_link_options(node_only PRIVATE -s)
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/src/restore_command.cpp) # not in the first release
  target_sources(node_only PRIVATE src/log_files.cpp src/restore_command.cpp
                                   src/running/backup_command.cpp src/running/running_node.cpp)
  target_compile_definitions(node_only PRIVATE HAS_BACKUPS)
  set_target_properties(node_only PROPERTIES UNITY_BUILD ON) # CLI11 is compiled once
endif()

# Without optimisation, most of the time goes into reading headers.
set(headers <algorithm> <nlohmann/json.hpp> <rejoin/crdt/document.h> <rejoin/crdt/transaction.h>)
target_precompile_headers(rejoin_crdt PRIVATE ${headers})
target_precompile_headers(rejoin_node PRIVATE ${headers} <rejoin/node/node.h>)
