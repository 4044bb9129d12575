rejoin_library(transport)
target_link_libraries(rejoin_transport PUBLIC rejoin::crdt
                                       PRIVATE CapnProto::capnp cppzmq OpenSSL::SSL resolv)

rejoin_layer_headers(wire)
rejoin_use_layers(rejoin_transport platform websocket wire)
target_sources(rejoin_transport PRIVATE $<TARGET_OBJECTS:rejoin_platform_layer>
                                        $<TARGET_OBJECTS:rejoin_websocket_layer>)

# The code generated from the schema, without our warnings: it is not ours to correct.
set(CAPNPC_SRC_PREFIX ${CMAKE_CURRENT_SOURCE_DIR}/schema)
set(CAPNPC_OUTPUT_DIR ${CMAKE_CURRENT_BINARY_DIR}/schema)
file(MAKE_DIRECTORY ${CAPNPC_OUTPUT_DIR})
capnp_generate_cpp(schema_sources schema_headers schema/rejoin.capnp)
set_source_files_properties(${schema_sources} PROPERTIES COMPILE_OPTIONS -w)
target_sources(rejoin_transport PRIVATE ${schema_sources} ${schema_headers})
target_include_directories(rejoin_transport SYSTEM PRIVATE ${CAPNPC_OUTPUT_DIR})

if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CapnProto_VERSION VERSION_LESS 1.0)
  set(kj_comparisons "SHELL:-include ${CMAKE_CURRENT_SOURCE_DIR}/src/kj_comparisons.h")
  target_compile_options(rejoin_transport PRIVATE ${kj_comparisons})
endif()

# For those who look at messages below the codec: tests. The code itself is in rejoin_transport.
if(REJOIN_BUILD_TESTS OR REJOIN_BUILD_BENCH)
  add_library(rejoin_schema INTERFACE)
  target_include_directories(rejoin_schema SYSTEM INTERFACE ${CAPNPC_OUTPUT_DIR})
  target_compile_options(rejoin_schema INTERFACE ${kj_comparisons})
  target_link_libraries(rejoin_schema INTERFACE rejoin::transport CapnProto::capnp)
endif()
