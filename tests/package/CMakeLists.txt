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
