# bench/x_bench.cpp becomes the program x_bench; scripts/bench runs them all. The target benchmarks
# builds them.
add_custom_target(benchmarks)
file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_bench.cpp)
foreach(source ${sources})
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE rejoin::simulation rejoin::node rejoin::crdt
                                        benchmark::benchmark)
  rejoin_use_layers(${name} host wire store core)
  target_include_directories(${name} PRIVATE ${rejoin_SOURCE_DIR}/simulation/src)
  rejoin_compile_options(${name})
  add_dependencies(benchmarks ${name})
endforeach()

add_executable(merge_results merge_results.cpp)
target_link_libraries(merge_results PRIVATE nlohmann_json::nlohmann_json)
rejoin_compile_options(merge_results)
add_dependencies(benchmarks merge_results)

# Not a matter of time: it prints a table.
add_executable(forecast_error forecast_error.cpp)
target_link_libraries(forecast_error PRIVATE rejoin::crdt ZLIB::ZLIB)
rejoin_compile_options(forecast_error)
add_dependencies(benchmarks forecast_error)

# Nor is this: it measures in simulated time.
add_executable(broadcast broadcast.cpp)
target_link_libraries(broadcast PRIVATE rejoin::simulation rejoin::crdt)
rejoin_compile_options(broadcast)
add_dependencies(benchmarks broadcast)

# Sessions that a node has stored, and their history; and what it keeps of each member, and says to collect garbage.
foreach(name sessions history membership census)
  add_executable(${name} ${name}.cpp)
  target_link_libraries(${name} PRIVATE rejoin::simulation rejoin::node)
  rejoin_use_layers(${name} host wire store core)
  target_include_directories(${name} PRIVATE ${rejoin_SOURCE_DIR}/simulation/src)
  rejoin_compile_options(${name})
  add_dependencies(benchmarks ${name})
endforeach()

add_subdirectory(peers)
add_subdirectory(nodes)
add_subdirectory(spaces)
