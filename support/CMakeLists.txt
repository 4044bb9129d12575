# Not installed: the objects go into the lowest library that uses them.
if("transport" IN_LIST rejoin_components)
  rejoin_layer(platform LIBRARIES rejoin::crdt)
  rejoin_layer(websocket LIBRARIES rejoin::crdt OpenSSL::Crypto)
endif()
if("node" IN_LIST rejoin_components)
  rejoin_layer(text LIBRARIES rejoin::crdt tomlplusplus::tomlplusplus)
endif()
