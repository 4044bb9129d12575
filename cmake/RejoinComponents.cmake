# The components, and what each stands on: for the build, and for find_package(rejoin).

if(POLICY CMP0167)  # use Boost's own CMake package, not the deprecated FindBoost module
  cmake_policy(SET CMP0167 NEW)
endif()

# Sets rejoin_components to those that are named and those below them, or to all where none is named;
# rejoin_components_error where one does not exist.
function(rejoin_choose_components)
  set(order crdt transport replication node simulation)  # each needs those before it
  set(count -1)
  set(error "")
  foreach(component IN LISTS ARGN)
    list(FIND order ${component} at)
    if(at LESS 0)
      list(JOIN order ", " names)
      set(error "there is no component \"${component}\"; choose from ${names}")
    elseif(at GREATER_EQUAL count)
      math(EXPR count "${at} + 1")
    endif()
  endforeach()
  list(SUBLIST order 0 ${count} chosen)
  set(rejoin_components ${chosen} PARENT_SCOPE)
  set(rejoin_components_error "${error}" PARENT_SCOPE)
endfunction()

# rejoin_find(target package [argument...]) takes the target where the project has it already, looks as
# rejoin_find_mode says (REQUIRED, QUIET), and adds to rejoin_missing what is not found.
macro(rejoin_find target package)
  if(NOT TARGET ${target})
    find_package(${package} ${ARGN} ${rejoin_find_mode})
  endif()
  if(NOT TARGET ${target})
    list(APPEND rejoin_missing ${package})
  endif()
endmacro()

macro(rejoin_find_module name module)
  if(PKG_CONFIG_FOUND AND NOT TARGET PkgConfig::${name})
    pkg_check_modules(${name} ${rejoin_find_mode} QUIET IMPORTED_TARGET ${module})
  endif()
  if(NOT TARGET PkgConfig::${name})
    list(APPEND rejoin_missing ${module})
  endif()
endmacro()

macro(rejoin_find_what_headers_need)
  rejoin_find(Boost::container Boost COMPONENTS container)
  rejoin_find(nlohmann_json::nlohmann_json nlohmann_json)
endmacro()

macro(rejoin_find_what_libraries_need)
  find_package(PkgConfig ${rejoin_find_mode})
  rejoin_find(OpenSSL::Crypto OpenSSL COMPONENTS Crypto)
  rejoin_find_module(xxhash libxxhash)
  rejoin_find_module(zstd libzstd)
  if("transport" IN_LIST rejoin_components)
    enable_language(C)  # CapnProto's CMake file needs it
    rejoin_find(CapnProto::capnp CapnProto)
    rejoin_find(cppzmq cppzmq)
    rejoin_find(OpenSSL::SSL OpenSSL COMPONENTS SSL)
  endif()
  if("node" IN_LIST rejoin_components)
    rejoin_find(SQLite::SQLite3 SQLite3)
    if(TARGET SQLite::SQLite3)  # current CMake deprecates this name, but 3.25 has no other
      set_property(TARGET SQLite::SQLite3 PROPERTY DEPRECATION)
    endif()
    rejoin_find(spdlog::spdlog spdlog)
    rejoin_find(tomlplusplus::tomlplusplus tomlplusplus)
    rejoin_find(ZLIB::ZLIB ZLIB)
    rejoin_find(Threads::Threads Threads)
    rejoin_find_module(prometheus prometheus-cpp-core)
    rejoin_find_module(sodium libsodium)
    if(REJOIN_S3)  # earlier versions do not sign the payload hash that the caller supplies
      rejoin_find(CURL::libcurl CURL 7.88)
    endif()
    if(REJOIN_SEARCH)
      rejoin_find_module(utf8proc libutf8proc)
    endif()
    if(REJOIN_REDIS_SCRIPTS)
      rejoin_find_module(lua51 ${REJOIN_LUA_MODULE_NAME})
    endif()
  endif()
endmacro()

# The same by the names of pkg-config.
set(rejoin_crdt_modules "libcrypto libxxhash libzstd")
set(rejoin_transport_modules "capnp libzmq libssl")
set(rejoin_transport_system_libraries -lresolv)  # it has no module
set(rejoin_node_modules "sqlite3 spdlog tomlplusplus zlib prometheus-cpp-core libsodium")
if(REJOIN_S3)
  string(APPEND rejoin_node_modules " libcurl")
endif()
if(REJOIN_SEARCH)
  string(APPEND rejoin_node_modules " libutf8proc")
endif()
if(REJOIN_REDIS_SCRIPTS)
  string(APPEND rejoin_node_modules " ${REJOIN_LUA_MODULE_NAME}")
endif()
