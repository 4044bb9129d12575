# Its headers stand beside those of node, in rejoin/node/: core.h, and what that includes.
rejoin_library(replication)
target_link_libraries(rejoin_replication PUBLIC rejoin::crdt rejoin::transport)
target_include_directories(rejoin_replication PUBLIC $<BUILD_INTERFACE:${rejoin_SOURCE_DIR}/node/include>)
if(REJOIN_INSTALL AND NOT "node" IN_LIST rejoin_components)
  install(DIRECTORY ../include/ TYPE INCLUDE COMPONENT development)
endif()
