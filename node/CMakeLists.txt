rejoin_library(node)
# Who links a node needs nothing else for the protocol.
if(REJOIN_SHARED)
  target_link_libraries(rejoin_node PUBLIC rejoin::replication)
else()
  target_sources(rejoin_node PRIVATE $<TARGET_OBJECTS:rejoin_replication>)
endif()
target_link_libraries(rejoin_node PUBLIC rejoin::crdt rejoin::transport
                      PRIVATE SQLite::SQLite3 spdlog::spdlog tomlplusplus::tomlplusplus
                              PkgConfig::xxhash PkgConfig::zstd ZLIB::ZLIB PkgConfig::prometheus
                              Threads::Threads OpenSSL::SSL)
target_compile_definitions(rejoin_node PRIVATE REJOIN_VERSION="${PROJECT_VERSION}")

set(embed ${rejoin_SOURCE_DIR}/cmake/RejoinConsole.cmake)
file(GLOB console CONFIGURE_DEPENDS ${rejoin_SOURCE_DIR}/console/page/*)
add_custom_command(
  OUTPUT console_page.cpp
  COMMAND ${CMAKE_COMMAND} -D FOLDER=${rejoin_SOURCE_DIR}/console/page -D OUTPUT=console_page.cpp -P ${embed}
  DEPENDS ${console} ${embed}
  VERBATIM)
target_sources(rejoin_node PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/console_page.cpp)
