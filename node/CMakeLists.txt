add_subdirectory(replication)
rejoin_library(node)
# Who links a node needs nothing else for the protocol.
target_sources(rejoin_node PRIVATE $<TARGET_OBJECTS:rejoin_replication>)
target_link_libraries(rejoin_node PUBLIC rejoin::crdt rejoin::transport
                      PRIVATE SQLite::SQLite3 spdlog::spdlog tomlplusplus::tomlplusplus
                              PkgConfig::xxhash PkgConfig::zstd ZLIB::ZLIB PkgConfig::prometheus
                              Threads::Threads)
target_compile_definitions(rejoin_node PRIVATE REJOIN_VERSION="${PROJECT_VERSION}")
# GCC warns that ThreadSanitizer does not see Boost.Asio's fences; that can only add reports.
if("thread" IN_LIST REJOIN_SANITIZE)
  target_compile_options(rejoin_node PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
endif()
