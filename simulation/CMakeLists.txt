rejoin_library(simulation COLD application explore measure plan report runs scenario)
target_link_libraries(rejoin_simulation PUBLIC rejoin::node
                      PRIVATE SQLite::SQLite3 tomlplusplus::tomlplusplus
                              nlohmann_json::nlohmann_json Threads::Threads)
rejoin_use_layers(rejoin_simulation platform text base attachments storage history engine server)
file(READ src/plan/page.html REJOIN_PLAN_PAGE)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS src/plan/page.html)
configure_file(src/plan/page_html.cpp.in ${CMAKE_CURRENT_BINARY_DIR}/plan_page_html.cpp @ONLY)
target_sources(rejoin_simulation PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/plan_page_html.cpp)
# Where `rejoin sim NAME` looks for what is shipped, beside the working directory.
file(RELATIVE_PATH simulation_from_program ${CMAKE_INSTALL_FULL_BINDIR}
     ${CMAKE_INSTALL_FULL_DATADIR}/rejoin)
target_compile_definitions(
  rejoin_simulation PRIVATE REJOIN_SOURCE_SIMULATION="${CMAKE_CURRENT_SOURCE_DIR}"
                            REJOIN_SIMULATION_FROM_PROGRAM="${simulation_from_program}"
                            REJOIN_INSTALLED_SIMULATION="${CMAKE_INSTALL_FULL_DATADIR}/rejoin")
if(REJOIN_INSTALL)
  install(
    DIRECTORY scenarios scopes
    DESTINATION ${CMAKE_INSTALL_DATADIR}/rejoin
    COMPONENT program)
endif()
