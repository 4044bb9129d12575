# A project of somebody else's that wants the data types alone, from the git repository at `url`.
cmake_minimum_required(VERSION 3.25)
project(kernel_alone LANGUAGES CXX)
include(FetchContent)
set(REJOIN_COMPONENTS crdt)
FetchContent_Declare(rejoin GIT_REPOSITORY ${url} GIT_TAG ${commit})
FetchContent_MakeAvailable(rejoin)
add_executable(kernel_alone main.cpp)
target_link_libraries(kernel_alone PRIVATE rejoin::crdt)
