rejoin_library(simulation COLD application explore measure plan report runs scenario wording)
target_link_libraries(rejoin_simulation PUBLIC rejoin::node
                      PRIVATE SQLite::SQLite3 tomlplusplus::tomlplusplus
                              nlohmann_json::nlohmann_json Threads::Threads)
rejoin_use_layers(rejoin_simulation platform text host wire store core base config attachments storage history engine server)
file(READ src/plan/page.html REJOIN_PLAN_PAGE)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS src/plan/page.html)
configure_file(src/plan/page_html.cpp.in ${CMAKE_CURRENT_BINARY_DIR}/plan_page_html.cpp @ONLY)
target_sources(rejoin_simulation PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/plan_page_html.cpp)

# The command line has objects of its own, so that a program without it links nothing of CLI11.
file(READ cli/story.html REJOIN_STORY_PAGE)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS cli/story.html)
configure_file(cli/story_html.cpp.in ${CMAKE_CURRENT_BINARY_DIR}/story_html.cpp @ONLY)
rejoin_layer(cli COLD USES text LIBRARIES rejoin::node nlohmann_json::nlohmann_json
             SOURCES ${CMAKE_CURRENT_BINARY_DIR}/story_html.cpp)
target_include_directories(rejoin_cli_layer PRIVATE include src)
target_sources(rejoin_simulation PRIVATE $<TARGET_OBJECTS:rejoin_cli_layer>)
# Only CLI11's headers are used. A parent project that does not link the simulator needs none.
if(TARGET CLI11::CLI11)
  get_target_property(cli11_headers CLI11::CLI11 INTERFACE_INCLUDE_DIRECTORIES)
else()
  find_path(REJOIN_CLI11_HEADERS CLI/CLI.hpp DOC "The folder that contains CLI11's headers")
  set(cli11_headers ${REJOIN_CLI11_HEADERS})
endif()
if(cli11_headers)
  target_include_directories(rejoin_cli_layer SYSTEM PRIVATE ${cli11_headers})
elseif(PROJECT_IS_TOP_LEVEL)
  message(FATAL_ERROR "The component simulation needs CLI11 (libcli11-dev)")
else()
  message(STATUS "Without CLI11 (libcli11-dev): rejoin::simulation cannot be built")
endif()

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
