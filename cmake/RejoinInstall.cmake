# `cmake --install`: libraries, public headers, and what CMake and pkg-config find them by.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(rejoin_package_folder ${CMAKE_INSTALL_LIBDIR}/cmake/rejoin)

# One export a component, so that who needs rejoin::crdt alone need not have the rest's dependencies.
function(rejoin_install_library component)
  if(NOT REJOIN_INSTALL)
    if(REJOIN_SHARED)  # the programs that the parent installs do not run without it
      install(TARGETS rejoin_${component} LIBRARY NAMELINK_SKIP)
    endif()
    return()
  endif()
  set_target_properties(rejoin_${component} PROPERTIES EXPORT_NAME ${component})
  install(TARGETS rejoin_${component} EXPORT rejoin-${component} ARCHIVE COMPONENT development
          LIBRARY COMPONENT development)
  if(REJOIN_SHARED AND REJOIN_BUILD_PROGRAM)
    install(TARGETS rejoin_${component} LIBRARY COMPONENT program NAMELINK_SKIP)
  endif()
  install(
    EXPORT rejoin-${component}
    NAMESPACE rejoin::
    FILE rejoin-${component}.cmake
    DESTINATION ${rejoin_package_folder}
    COMPONENT development)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/include)
    install(
      DIRECTORY include/
      TYPE INCLUDE
      COMPONENT development)
  endif()
endfunction()

# The target rejoin::c and rejoin-c.pc. Neither needs the development files of another library.
function(rejoin_install_c_api)
  set_target_properties(rejoin_c PROPERTIES EXPORT_NAME c)
  install(TARGETS rejoin_c EXPORT rejoin-c LIBRARY COMPONENT development)
  install(
    EXPORT rejoin-c
    NAMESPACE rejoin::
    FILE rejoin-c.cmake
    DESTINATION ${rejoin_package_folder}
    COMPONENT development)
  file(RELATIVE_PATH headers ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_FULL_INCLUDEDIR})
  configure_file(${rejoin_SOURCE_DIR}/cmake/rejoin-c.pc.in ${rejoin_BINARY_DIR}/rejoin-c.pc @ONLY)
  install(FILES ${rejoin_BINARY_DIR}/rejoin-c.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig
          COMPONENT development)
endfunction()

# rejoin-crdt.pc and so on, and rejoin.pc for the node. They hold wherever the prefix is moved.
function(rejoin_install_pkg_config)
  set(folder ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig)
  file(RELATIVE_PATH headers ${folder} ${CMAKE_INSTALL_FULL_INCLUDEDIR})
  set(requires nlohmann_json)
  foreach(component IN LISTS rejoin_components)
    if(NOT REJOIN_SHARED)
      string(APPEND requires " ${rejoin_${component}_modules}")
      set(system_libraries ${rejoin_${component}_system_libraries})
    endif()
    set(file ${rejoin_BINARY_DIR}/rejoin-${component}.pc)
    configure_file(${rejoin_SOURCE_DIR}/cmake/rejoin.pc.in ${file} @ONLY)
    install(FILES ${file} DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT development)
    if(component STREQUAL "node")
      install(FILES ${file} DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig RENAME rejoin.pc
              COMPONENT development)
    endif()
    set(requires rejoin-${component})
  endforeach()
endfunction()

function(rejoin_install_package)
  if(NOT REJOIN_INSTALL)
    return()
  endif()
  configure_package_config_file(${rejoin_SOURCE_DIR}/cmake/rejoinConfig.cmake.in
                                ${rejoin_BINARY_DIR}/rejoinConfig.cmake
                                INSTALL_DESTINATION ${rejoin_package_folder})
  write_basic_package_version_file(${rejoin_BINARY_DIR}/rejoinConfigVersion.cmake
                                   COMPATIBILITY SameMajorVersion)
  install(
    FILES ${rejoin_BINARY_DIR}/rejoinConfig.cmake ${rejoin_BINARY_DIR}/rejoinConfigVersion.cmake
          ${rejoin_SOURCE_DIR}/cmake/RejoinComponents.cmake
    DESTINATION ${rejoin_package_folder}
    COMPONENT development)
  rejoin_install_pkg_config()
endfunction()
