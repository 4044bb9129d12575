# rejoin_static and rejoin_sim_static: the objects of the programs, linked with the archives of all libraries.

# Debian has no archives of these. spdlog and toml++ have all their code in their headers.
file(GLOB_RECURSE sources ${REJOIN_PROMETHEUS_SOURCE}/core/src/*.cc)
add_library(rejoin_unarchived STATIC spdlog.cpp toml.cpp ${sources})
target_compile_options(rejoin_unarchived PRIVATE -O1 -ffunction-sections)

# librdkafka needs Cyrus SASL, which loads its mechanisms as shared libraries.
add_executable(
  rejoin_static host_lookup.cpp ${rejoin_SOURCE_DIR}/command/src/kafka/no_publisher.cpp
                "$<FILTER:$<TARGET_OBJECTS:rejoin_cli>,EXCLUDE,/src/kafka/[a-z_]*publisher>")
add_dependencies(rejoin_static rejoin_cli)
target_include_directories(rejoin_static PRIVATE ${rejoin_SOURCE_DIR}/command/src
                                                 ${rejoin_SOURCE_DIR}/crdt/include)
# As files: their targets would bring the shared libraries along.
target_link_libraries(rejoin_static PRIVATE $<TARGET_FILE:rejoin_demo>)

add_executable(rejoin_sim_static host_lookup.cpp $<TARGET_OBJECTS:rejoin_sim>)
add_dependencies(rejoin_sim_static rejoin_sim)
target_link_libraries(rejoin_sim_static PRIVATE $<TARGET_FILE:rejoin_simulation>)

foreach(program rejoin_static rejoin_sim_static)
  rejoin_compile_options(${program})
  foreach(library node transport crdt)
    target_link_libraries(${program} PRIVATE $<TARGET_FILE:rejoin_${library}>)
  endforeach()
  target_link_libraries(${program} PRIVATE ${REJOIN_STATIC_CURL})
  # libbsd, for ZeroMQ's strlcpy, comes after the C library: it has its own getentropy, among others.
  target_link_libraries(
    ${program} PRIVATE rejoin_unarchived -lcapnp -lkj -lzmq -lsodium -lpgm -lnorm -lprotokit -lsqlite3
                          -lssl -lcrypto -lxxhash -lzstd -lz -lncursesw -ltinfo -lutf8proc
                          $<$<BOOL:${REJOIN_REDIS_SCRIPTS}>:-llua5.1> -lresolv -l:libc.a -lbsd)
  target_link_options(${program} PRIVATE -static-pie LINKER:--gc-sections
                      LINKER:--dependency-file=${CMAKE_CURRENT_BINARY_DIR}/${program}.linked.txt)

  # Kerberos cannot be linked statically. ZeroMQ calls it for sockets that are set to GSSAPI: ours never
  # are, and a peer that offers it is refused before.
  foreach(
    symbol
    GSS_C_NT_HOSTBASED_SERVICE GSS_C_NT_USER_NAME gss_accept_sec_context gss_acquire_cred
    gss_delete_sec_context gss_display_name gss_import_name gss_init_sec_context gss_release_buffer
    gss_release_cred gss_release_name gss_unwrap gss_wrap)
    target_link_options(${program} PRIVATE LINKER:--defsym=${symbol}=abort)
  endforeach()
endforeach()
