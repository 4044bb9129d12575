# Installs the libraries into a prefix of its own, builds the project in consumer/ against it, and
# runs it.
add_test(
  NAME package.an_out_of_tree_project_builds_against_the_installed_package
  COMMAND
    ${CMAKE_COMMAND} -D build=${CMAKE_BINARY_DIR} -D consumer=${CMAKE_CURRENT_SOURCE_DIR}/consumer -D
    scratch=${CMAKE_CURRENT_BINARY_DIR} -D generator=${CMAKE_GENERATOR} -D
    cxx=${CMAKE_CXX_COMPILER} -D c=${CMAKE_C_COMPILER} -D "sanitized=$<BOOL:${REJOIN_SANITIZE}>" -P
    ${CMAKE_CURRENT_SOURCE_DIR}/install_and_consume.cmake)
set_tests_properties(package.an_out_of_tree_project_builds_against_the_installed_package
                     PROPERTIES TIMEOUT 300 LABELS package)

# The sources as a part of another project: the libraries, and what they need, alone.
add_test(
  NAME package.is_a_part_of_another_project
  COMMAND ${CMAKE_COMMAND} -S ${CMAKE_CURRENT_SOURCE_DIR}/part -B ${CMAKE_CURRENT_BINARY_DIR}/part -G
          ${CMAKE_GENERATOR} -D CMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER} -D
          FETCHCONTENT_SOURCE_DIR_REJOIN=${rejoin_SOURCE_DIR})
set_tests_properties(package.is_a_part_of_another_project PROPERTIES TIMEOUT 300 LABELS package)

# Programs written against the first release compile and work with every later one. They see what is
# public alone.
file(GLOB sources CONFIGURE_DEPENDS first_release/*.cpp)
if(NOT TARGET rejoin::simulation)
  list(FILTER sources EXCLUDE REGEX "/(scenarios|simulator)\\.cpp$")
endif()
rejoin_units(units ${sources})
add_executable(first_release ${units})
target_link_libraries(first_release PRIVATE rejoin::node nlohmann_json::nlohmann_json)
if(TARGET rejoin::simulation)
  target_link_libraries(first_release PRIVATE rejoin::simulation)
  target_compile_definitions(first_release PRIVATE FIRST_RELEASE_HAS_THE_SIMULATOR)
endif()
rejoin_compile_options(first_release)
# Enumerations may grow, and old names be called old. It takes longer to compile than to run.
target_compile_options(first_release PRIVATE -Wno-switch -Wno-deprecated-declarations
                                             $<$<CONFIG:Release>:-O0>)
add_test(NAME package.programs_written_against_the_first_release_work COMMAND first_release)
set_tests_properties(package.programs_written_against_the_first_release_work
                     PROPERTIES TIMEOUT 300 LABELS package)

# The same for what the second release added.
add_executable(second_release second_release/libraries.cpp)
target_link_libraries(second_release PRIVATE rejoin::node nlohmann_json::nlohmann_json)
if(TARGET rejoin::simulation)
  target_sources(second_release PRIVATE second_release/planner.cpp)
  target_link_libraries(second_release PRIVATE rejoin::simulation)
  target_compile_definitions(second_release PRIVATE HAS_THE_SIMULATOR)
endif()
rejoin_compile_options(second_release)
target_compile_options(second_release PRIVATE -Wno-deprecated-declarations $<$<CONFIG:Release>:-O0>)
add_test(NAME package.programs_written_against_the_second_release_work COMMAND second_release)
set_tests_properties(package.programs_written_against_the_second_release_work
                     PROPERTIES TIMEOUT 300 LABELS package)

# The same for what release 0.2.0 added.
if(REJOIN_SEARCH)
  add_executable(third_release third_release/libraries.cpp)
  target_link_libraries(third_release PRIVATE rejoin::node rejoin::agent nlohmann_json::nlohmann_json)
  rejoin_compile_options(third_release)
  # Later releases may add fields to the end of a struct.
  target_compile_options(third_release PRIVATE -Wno-deprecated-declarations
                                               -Wno-missing-field-initializers $<$<CONFIG:Release>:-O0>)
  add_test(NAME package.programs_written_against_the_third_release_work COMMAND third_release)
  set_tests_properties(package.programs_written_against_the_third_release_work
                       PROPERTIES TIMEOUT 300 LABELS package)
endif()
