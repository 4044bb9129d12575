# The demo is a library of its own, so that its parts can be tested; its sample and its page are built in.
file(READ ${rejoin_SOURCE_DIR}/examples/sessions.jsonl REJOIN_DEMO_SAMPLE)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
                                       ${rejoin_SOURCE_DIR}/examples/sessions.jsonl)
configure_file(src/demo/sample.cpp.in ${CMAKE_CURRENT_BINARY_DIR}/demo_sample.cpp @ONLY)
file(READ src/demo/report/page.html REJOIN_REPORT_PAGE)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS src/demo/report/page.html)
configure_file(src/demo/report/page_html.cpp.in ${CMAKE_CURRENT_BINARY_DIR}/demo_page_html.cpp @ONLY)
file(GLOB demo_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/src/demo/*.cpp
     ${CMAKE_CURRENT_SOURCE_DIR}/src/demo/report/*.cpp)
rejoin_units(demo_units ${demo_sources})
add_library(rejoin_demo STATIC ${demo_units} ${CMAKE_CURRENT_BINARY_DIR}/demo_sample.cpp
                               ${CMAKE_CURRENT_BINARY_DIR}/demo_page_html.cpp)
target_include_directories(rejoin_demo PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}/src)
target_link_libraries(rejoin_demo PUBLIC rejoin::node nlohmann_json::nlohmann_json
                                  PRIVATE Threads::Threads)
# It reads recorded sessions with the same parser as the simulator, which it does not link.
target_sources(rejoin_demo PRIVATE ${rejoin_SOURCE_DIR}/simulation/src/scenario/recorded_sessions.cpp)
target_include_directories(rejoin_demo PUBLIC ${rejoin_SOURCE_DIR}/simulation/include)
rejoin_use_layers(rejoin_demo platform text)
rejoin_compile_options(rejoin_demo)

# `rejoin`: the node and the command line.
file(GLOB command_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/src/*.cpp
     ${CMAKE_CURRENT_SOURCE_DIR}/src/running/*.cpp
     ${CMAKE_CURRENT_SOURCE_DIR}/src/top/*.cpp ${CMAKE_CURRENT_SOURCE_DIR}/src/redis/*.cpp)
rejoin_units(command_units ${command_sources})
add_executable(rejoin_cli ${command_units})
set_target_properties(rejoin_cli PROPERTIES OUTPUT_NAME rejoin)
target_include_directories(rejoin_cli PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/src)
target_compile_definitions(rejoin_cli PRIVATE REJOIN_VERSION="${PROJECT_VERSION}")
target_link_libraries(rejoin_cli PRIVATE rejoin_demo rejoin::node CLI11::CLI11 PkgConfig::ncursesw PkgConfig::utf8proc
                                         nlohmann_json::nlohmann_json Threads::Threads OpenSSL::SSL)
rejoin_use_layers(rejoin_cli platform text host store storage)
rejoin_compile_options(rejoin_cli)
if(TARGET PkgConfig::rdkafka)
  target_sources(rejoin_cli PRIVATE src/kafka/publisher.cpp)
  target_link_libraries(rejoin_cli PRIVATE PkgConfig::rdkafka)
  # librdkafka's macros use a GNU extension.
  set_source_files_properties(src/kafka/publisher.cpp PROPERTIES COMPILE_OPTIONS
                              $<$<CXX_COMPILER_ID:Clang>:-Wno-gnu-statement-expression>)
else()
  target_sources(rejoin_cli PRIVATE src/kafka/no_publisher.cpp)
endif()
set(programs rejoin_cli)

# `rejoin-sim`, which `rejoin sim` executes. Building it also builds `rejoin`.
if(TARGET rejoin::simulation)
  set(sim_sources sim/main.cpp src/command.cpp src/completion.cpp src/plain_output.cpp)
  list(TRANSFORM sim_sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  rejoin_units(sim_units ${sim_sources})
  add_executable(rejoin_sim ${sim_units})
  set_target_properties(rejoin_sim PROPERTIES OUTPUT_NAME rejoin-sim)
  target_include_directories(rejoin_sim PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/src)
  target_link_libraries(rejoin_sim PRIVATE rejoin::simulation CLI11::CLI11)
  rejoin_use_layers(rejoin_sim text cli)
  rejoin_compile_options(rejoin_sim)
  add_dependencies(rejoin_sim rejoin_cli)
  list(APPEND programs rejoin_sim)
endif()

if(REJOIN_SHARED)
  file(RELATIVE_PATH libraries ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_LIBDIR})
  set_property(TARGET ${programs} APPEND PROPERTY INSTALL_RPATH $ORIGIN/${libraries})
endif()
install(TARGETS ${programs} COMPONENT program)
