rejoin_library(crdt)
rejoin_layer_headers(host)
rejoin_use_layers(rejoin_crdt host)
target_link_libraries(rejoin_crdt PUBLIC Boost::container nlohmann_json::nlohmann_json
                      PRIVATE OpenSSL::Crypto PkgConfig::xxhash PkgConfig::zstd)

# The typed views for agents. They use the kernel, which knows nothing about them. Their objects stay
# in the archive of rejoin::crdt, because released programs link nothing else for them.
rejoin_layer(agent USES host LIBRARIES Boost::container nlohmann_json::nlohmann_json PkgConfig::xxhash OpenSSL::Crypto)
target_include_directories(rejoin_agent_layer PRIVATE include src)
target_sources(rejoin_crdt PRIVATE $<TARGET_OBJECTS:rejoin_agent_layer>)
add_library(rejoin_agent INTERFACE)
add_library(rejoin::agent ALIAS rejoin_agent)
target_link_libraries(rejoin_agent INTERFACE rejoin::crdt)
if(REJOIN_INSTALL)
  set_target_properties(rejoin_agent PROPERTIES EXPORT_NAME agent)
  install(TARGETS rejoin_agent EXPORT rejoin-crdt)
endif()
