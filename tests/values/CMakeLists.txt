add_executable(values_typed_api typed_api.cpp)
target_link_libraries(values_typed_api PRIVATE rejoin::node nlohmann_json::nlohmann_json)
rejoin_compile_options(values_typed_api)

add_test(NAME values.every_interface_agrees_with_a_dictionary
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/dictionary_test.py
                 $<TARGET_FILE:values_typed_api>)
set_tests_properties(values.every_interface_agrees_with_a_dictionary
                     PROPERTIES TIMEOUT 300 LABELS values
                     ENVIRONMENT PYTHONPATH=${rejoin_SOURCE_DIR}/python:${rejoin_SOURCE_DIR}/tests)
