include(GoogleTest)

# Random histories against the executable specification.
add_library(crdt_history STATIC crdt/history.cpp)
target_link_libraries(crdt_history PUBLIC rejoin::crdt rapidcheck
                      PRIVATE nlohmann_json::nlohmann_json)
rejoin_use_layers(crdt_history host)
rejoin_compile_options(crdt_history)
rejoin_tests(crdt rejoin::crdt crdt_history nlohmann_json::nlohmann_json ZLIB::ZLIB)
add_library(transport_sources INTERFACE)
target_include_directories(transport_sources INTERFACE ${rejoin_SOURCE_DIR}/transport/src
                                                       ${rejoin_BINARY_DIR}/layers/websocket)
rejoin_tests(transport transport_sources rejoin_schema cppzmq)
add_library(replication_sources INTERFACE)
target_include_directories(replication_sources INTERFACE ${rejoin_SOURCE_DIR}/node/replication/src)
rejoin_tests(replication replication_sources rejoin::replication crdt_history)
add_library(node_sources INTERFACE)
foreach(layer base config storage history engine server)
  target_include_directories(node_sources INTERFACE ${rejoin_BINARY_DIR}/layers/${layer})
endforeach()
rejoin_tests(node node_sources rejoin::node crdt_history nlohmann_json::nlohmann_json SQLite::SQLite3)
# The application API, as a program that embeds a node uses and misuses it.
rejoin_tests(library rejoin::node nlohmann_json::nlohmann_json)
if(REJOIN_SEARCH)
  rejoin_tests(search rejoin::node nlohmann_json::nlohmann_json SQLite::SQLite3)
endif()
if(REJOIN_S3)
  rejoin_tests(s3 node_sources rejoin::node SQLite::SQLite3)
  foreach(target s3_tests s3_endpoint_test s3_format_test)
    rejoin_use_layers(${target} backup s3)
  endforeach()
endif()
# The simulator's disks, and a node's store and history on them.
add_library(simulated_disks INTERFACE)
target_include_directories(simulated_disks INTERFACE ${rejoin_SOURCE_DIR}/simulation/src)
target_link_libraries(simulated_disks INTERFACE rejoin::simulation SQLite::SQLite3)
rejoin_tests(storage node_sources rejoin::node simulated_disks crdt_history
             nlohmann_json::nlohmann_json)
rejoin_tests(simulation simulated_disks ZLIB::ZLIB)
rejoin_tests(attachments node_sources rejoin::node simulated_disks)
foreach(target attachments_tests attachments_memory_test attachments_overflow_test
               attachments_places_test attachments_retention_test)
  rejoin_use_layers(${target} attachments)
endforeach()
# Tests of the command line, in processes of its own.
rejoin_tests(command rejoin_demo rejoin::node SQLite::SQLite3 nlohmann_json::nlohmann_json ZLIB::ZLIB)
# The same on hosts of their own, with links between them that are thin, lossy or cut.
rejoin_tests(network rejoin::simulation rejoin::node nlohmann_json::nlohmann_json)
# The same beside librdkafka's mock of a Kafka cluster.
if(TARGET PkgConfig::rdkafka)
  rejoin_tests(kafka rejoin::node nlohmann_json::nlohmann_json PkgConfig::rdkafka)
endif()

# `rejoin sim plan` against two real nodes, in real time. The delay is long beside what a busy
# machine adds to it. COST starts it first, so that other tests run while it waits.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
add_test(NAME plan.real_nodes_have_the_simulated_delays_and_bytes
         COMMAND ${Python3_EXECUTABLE} ${rejoin_SOURCE_DIR}/bench/plan/run
                 ${rejoin_SOURCE_DIR}/simulation/scenarios/edge_link
                 --seconds 34 --delay-ms 200 --every-ms 2000
                 --program $<TARGET_FILE:rejoin_cli>)
set_tests_properties(plan.real_nodes_have_the_simulated_delays_and_bytes
                     PROPERTIES TIMEOUT 300 LABELS plan SKIP_RETURN_CODE 77 COST 34)

add_subdirectory(fuzz)
add_subdirectory(package)
add_subdirectory(mutants)
add_subdirectory(guide)
add_subdirectory(values)
