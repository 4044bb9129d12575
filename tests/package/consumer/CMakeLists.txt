# A project of somebody else's that uses the installed package.
cmake_minimum_required(VERSION 3.25)
project(consumer LANGUAGES CXX)
# A request for any earlier release accepts this one.
find_package(rejoin 0.1 REQUIRED)
find_package(rejoin 0.2 REQUIRED COMPONENTS node)
foreach(component crdt agent transport node simulation)
  if(NOT TARGET rejoin::${component})
    message(FATAL_ERROR "find_package(rejoin) does not define rejoin::${component}")
  endif()
endforeach()
add_executable(consumer main.cpp)
target_link_libraries(consumer PRIVATE rejoin::node)
target_compile_options(consumer PRIVATE -Wall -Wextra -Werror)  # as careful people build
