set(embed ${rejoin_SOURCE_DIR}/cmake/RejoinConsole.cmake)
file(GLOB console CONFIGURE_DEPENDS ${rejoin_SOURCE_DIR}/console/page/*)
add_custom_command(
  OUTPUT console_page.cpp
  COMMAND ${CMAKE_COMMAND} -D FOLDER=${rejoin_SOURCE_DIR}/console/page -D OUTPUT=console_page.cpp -P ${embed}
  DEPENDS ${console} ${embed}
  VERBATIM)

# The layers, from the bottom up. Each may include only those that it uses.
rejoin_layer(base USES host wire store core platform LIBRARIES ZLIB::ZLIB PkgConfig::zstd PkgConfig::sodium)
rejoin_layer(config COLD USES host wire store core platform text base LIBRARIES tomlplusplus::tomlplusplus)
rejoin_layer(storage USES host wire store core platform base LIBRARIES SQLite::SQLite3 PkgConfig::xxhash)
rejoin_layer(history USES host wire store core base storage LIBRARIES SQLite::SQLite3 PkgConfig::xxhash PkgConfig::zstd)
rejoin_layer(attachments USES host wire store core platform base LIBRARIES OpenSSL::Crypto)
rejoin_layer(backup COLD USES host wire store core platform base storage history attachments LIBRARIES SQLite::SQLite3 PkgConfig::xxhash PkgConfig::zstd)
rejoin_layer(engine USES host wire store core platform base config storage history attachments LIBRARIES SQLite::SQLite3 spdlog::spdlog PkgConfig::prometheus)
rejoin_layer(server USES host platform websocket base config LIBRARIES OpenSSL::SSL PkgConfig::prometheus
             SOURCES ${CMAKE_CURRENT_BINARY_DIR}/console_page.cpp)

# GCC warns about the frames of file-local coroutines in a file that another one includes.
target_compile_options(rejoin_server_layer PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)

# One library contains them all, and the protocol.
rejoin_library(node)
foreach(layer base config storage history attachments backup engine server)
  target_link_libraries(rejoin_${layer}_layer PRIVATE rejoin::replication)
  target_compile_definitions(rejoin_${layer}_layer PRIVATE REJOIN_VERSION="${PROJECT_VERSION}")
  target_sources(rejoin_node PRIVATE $<TARGET_OBJECTS:rejoin_${layer}_layer>)
  rejoin_use_layers(rejoin_node ${layer})
endforeach()
rejoin_use_layers(rejoin_node platform host wire store core)
target_sources(rejoin_node PRIVATE $<TARGET_OBJECTS:rejoin_text_layer>)
if(REJOIN_SHARED)
  target_link_libraries(rejoin_node PUBLIC rejoin::replication)
else()
  target_sources(rejoin_node PRIVATE $<TARGET_OBJECTS:rejoin_replication>)
endif()
target_link_libraries(rejoin_node PUBLIC rejoin::crdt rejoin::transport
                      PRIVATE SQLite::SQLite3 spdlog::spdlog tomlplusplus::tomlplusplus
                              PkgConfig::xxhash PkgConfig::zstd ZLIB::ZLIB PkgConfig::prometheus
                              PkgConfig::sodium Threads::Threads OpenSSL::SSL)

if(REJOIN_S3)
  rejoin_layer(s3 COLD USES host store platform text base config storage history attachments backup
               LIBRARIES rejoin::replication SQLite::SQLite3 PkgConfig::xxhash PkgConfig::sodium OpenSSL::Crypto
                         CURL::libcurl)
  target_compile_definitions(rejoin_s3_layer PRIVATE REJOIN_VERSION="${PROJECT_VERSION}")
  target_sources(rejoin_node PRIVATE $<TARGET_OBJECTS:rejoin_s3_layer>)
  rejoin_use_layers(rejoin_node s3)
  target_compile_definitions(rejoin_node PRIVATE REJOIN_S3)
  target_link_libraries(rejoin_node PRIVATE CURL::libcurl)
endif()

if(REJOIN_SEARCH)
  find_path(REJOIN_HNSWLIB hnswlib/hnswlib.h DOC "The folder that contains hnswlib's headers" REQUIRED)
  rejoin_layer(search USES host wire store core platform base storage LIBRARIES rejoin::replication SQLite::SQLite3 PkgConfig::utf8proc)
  target_include_directories(rejoin_search_layer SYSTEM PRIVATE ${REJOIN_HNSWLIB})
  # The distance function relies on the unrolling and vectorization of loops.
  target_compile_options(rejoin_search_layer PRIVATE $<$<AND:$<CONFIG:Release>,$<CXX_COMPILER_ID:GNU>>:-fpeel-loops -fvect-cost-model=dynamic>)
  target_sources(rejoin_node PRIVATE $<TARGET_OBJECTS:rejoin_search_layer>)
  rejoin_use_layers(rejoin_node search)
  target_compile_definitions(rejoin_node PRIVATE REJOIN_SEARCH)
  target_link_libraries(rejoin_node PRIVATE PkgConfig::utf8proc)
endif()

if(REJOIN_REDIS)
  rejoin_layer(redis WITHOUT scripts USES host platform base server LIBRARIES rejoin::replication)
  target_compile_definitions(rejoin_redis_layer PRIVATE REJOIN_VERSION="${PROJECT_VERSION}")
  target_compile_options(rejoin_redis_layer PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  target_sources(rejoin_node PRIVATE $<TARGET_OBJECTS:rejoin_redis_layer>)
  rejoin_use_layers(rejoin_node redis)
  target_compile_definitions(rejoin_node PRIVATE REJOIN_REDIS)
endif()

if(REJOIN_REDIS_SCRIPTS)
  # In units of their own, which keeps Lua's macros out of the other files.
  file(GLOB script_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/redis/scripts/*.cpp)
  rejoin_units(script_units ${script_sources})
  target_sources(rejoin_redis_layer PRIVATE ${script_units})
  target_compile_definitions(rejoin_redis_layer PRIVATE REJOIN_REDIS_SCRIPTS)
  target_link_libraries(rejoin_redis_layer PRIVATE PkgConfig::lua51 OpenSSL::Crypto)
  target_link_libraries(rejoin_node PRIVATE PkgConfig::lua51)
endif()

if(REJOIN_C_API)
  add_library(rejoin_c SHARED c_api/rejoin_c.cpp)
  add_library(rejoin::c ALIAS rejoin_c)
  rejoin_compile_options(rejoin_c)
  rejoin_use_layers(rejoin_c platform server)
  target_compile_options(rejoin_c PRIVATE ${rejoin_cold_options})
  target_compile_definitions(rejoin_c PRIVATE REJOIN_VERSION="${PROJECT_VERSION}")
  target_include_directories(rejoin_c PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>
                                             $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
  target_link_libraries(rejoin_c PRIVATE rejoin::node nlohmann_json::nlohmann_json)
  set(exports ${CMAKE_CURRENT_SOURCE_DIR}/c_api/exports.map)
  # It is never unloaded, because its thread-local objects have destructors.
  target_link_options(rejoin_c PRIVATE LINKER:--version-script=${exports} LINKER:-z,nodelete)
  set_target_properties(rejoin_c PROPERTIES SOVERSION 1 DEFINE_SYMBOL "" LINK_DEPENDS ${exports})
  set_property(TARGET rejoin_c APPEND PROPERTY INSTALL_RPATH $ORIGIN)
  if(REJOIN_INSTALL)
    rejoin_install_c_api()
  elseif(NOT PROJECT_IS_TOP_LEVEL)
    set_target_properties(rejoin_c PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endif()
