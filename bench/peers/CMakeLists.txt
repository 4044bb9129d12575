# The runner that scripts/bench peers measures beside those of other libraries.
add_executable(rejoin_runner rejoin_runner.cpp)
target_link_libraries(rejoin_runner PRIVATE rejoin::crdt nlohmann_json::nlohmann_json)
target_compile_definitions(rejoin_runner PRIVATE REJOIN_VERSION="${PROJECT_VERSION}")
rejoin_compile_options(rejoin_runner)
