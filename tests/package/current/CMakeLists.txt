# The README's example, built as the README describes, under the policies of CMake 4.
cmake_minimum_required(VERSION 4.0)
project(first_program LANGUAGES CXX)
find_package(rejoin REQUIRED)
add_executable(first_program ../../../examples/first_program.cpp)
target_link_libraries(first_program PRIVATE rejoin::node)
