# What all targets share: language level, warnings, sanitizers, and the functions that declare them.
include(RejoinUnits)
set(REJOIN_COMPONENTS "" CACHE STRING
    "The libraries to build, with those below them: crdt, transport, replication, node, simulation; empty: all")
if(NOT DEFINED REJOIN_SHARED)
  set(REJOIN_SHARED ${BUILD_SHARED_LIBS})
endif()
# As a part of another project (FetchContent, add_subdirectory) it is the libraries alone.
set(rejoin_is_whole OFF)
if(PROJECT_IS_TOP_LEVEL AND NOT REJOIN_COMPONENTS)
  set(rejoin_is_whole ON)
endif()
option(REJOIN_BUILD_PROGRAM "Build the programs: rejoin, and rejoin-sim with the component simulation" ${rejoin_is_whole})
option(REJOIN_BUILD_TESTS "Build the tests" ${rejoin_is_whole})
option(REJOIN_SEARCH "Build search into the node; it needs hnswlib and utf8proc" ON)
option(REJOIN_REDIS "Build the listener for Redis clients into the node" ON)
option(REJOIN_REDIS_SCRIPTS "Build scripts into the Redis listener; they need Lua 5.1" ON)
option(REJOIN_S3 "Build backups to S3 into the node; it needs libcurl 7.88 or later" ON)
option(REJOIN_C_API "Build the C API, the shared library rejoin_c" ON)
option(REJOIN_INSTALL "Install what is built" ${PROJECT_IS_TOP_LEVEL})
if(PROJECT_IS_TOP_LEVEL)
  # Other compilers and library versions add warnings, which must not fail a user's build.
  cmake_host_system_information(RESULT rejoin_system QUERY DISTRIB_VERSION_CODENAME)
  set(rejoin_is_ci_toolchain OFF)
  if("${rejoin_system} ${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}" MATCHES "^bookworm (GNU 12|Clang 19)\\.")
    set(rejoin_is_ci_toolchain ON)
  endif()
  option(REJOIN_WERROR "Treat compiler warnings as errors" ${rejoin_is_ci_toolchain})
  option(REJOIN_BUILD_BENCH "Build the benchmarks" OFF)
  option(REJOIN_BUILD_FUZZERS "Build the tests' fuzz targets for libFuzzer too, and all so that it sees them (clang)" OFF)
  option(REJOIN_MUTANTS "Build the bugs of simulation/mutants.toml in, for scripts/mutants alone" OFF)
  set(REJOIN_SANITIZE "" CACHE STRING "Sanitizers to build with: address;undefined, or thread")
  set(REJOIN_TUNE "" CACHE STRING "For packaging/build-tuned alone: learn, or use")
endif()
# Seconds after which a test counts as hanging.
set(REJOIN_TEST_DEADLINE 600)
if(REJOIN_SANITIZE)
  set(REJOIN_TEST_DEADLINE 2400)
endif()

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${rejoin_BINARY_DIR}/bin)
if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
  if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE Release)
  endif()
  # Paths relative to the build folder let two checkouts share what ccache holds.
  find_program(CCACHE ccache)
  if(CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
    set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env CCACHE_BASEDIR=${rejoin_SOURCE_DIR}
                                    CCACHE_NOHASHDIR=1 ${CCACHE})
  endif()
endif()

# The flags of code that is on no request's or message's path. At -O1, GCC 12 reports the value of an
# empty std::optional as used.
set(rejoin_cold_options $<$<CONFIG:Release>:-O1> $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
cmake_host_system_information(RESULT rejoin_host_mib QUERY TOTAL_PHYSICAL_MEMORY)

# Compiles our own code with warnings, and under the sanitizers that were asked for.
function(rejoin_compile_options target)
  # Fused multiply-add would round differently on some machines: the same seed must give the same
  # run everywhere.
  target_compile_options(
    ${target} PRIVATE -Wall -Wextra -Wpedantic -Wnon-virtual-dtor
                      $<$<BOOL:${REJOIN_WERROR}>:-Werror> -ffp-contract=off)
  # In a unit, what is local to one file would count as shadowed in the next.
  if(NOT REJOIN_UNITS)
    target_compile_options(${target} PRIVATE -Wshadow)
  else()
    target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wshadow=local>)
  endif()
  # GCC 12 sees overlapping copies in "literal" + std::string() where there are none (its bug 105651).
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-restrict>)
  # Clang 19 reports a deprecated call inside std::stable_sort of libstdc++ 12.
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:Clang>:-Wno-deprecated-declarations>)
  # Position-independent code may otherwise not inline a function that another library could replace.
  target_compile_options(${target} PRIVATE -fno-semantic-interposition)
  # The libraries alone are worth the time that more takes to compile.
  get_target_property(folder ${target} SOURCE_DIR)
  if(folder MATCHES "^${rejoin_SOURCE_DIR}/(command|examples|tests)")
    # Except for those of the kernel and the simulator, tests take longer to compile than to run.
    if(folder MATCHES "^${rejoin_SOURCE_DIR}/tests" AND NOT target MATCHES "^(crdt|simulation)_")
      target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-Og>)
    else()
      target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-O1>)
    endif()
  endif()
  # GCC generates the same code faster if it collects no garbage below 1 GiB.
  if(rejoin_host_mib GREATER 7000)
    target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1048576>)
  endif()
  target_compile_definitions(${target} PRIVATE $<$<CONFIG:Debug>:_GLIBCXX_ASSERTIONS>)
  if(target MATCHES "^rejoin_(crdt|agent_layer|transport|replication|simulation)$")
    if(REJOIN_TUNE STREQUAL "learn")
      target_compile_options(${target} PRIVATE -fprofile-generate)
      target_link_options(${target} INTERFACE -fprofile-generate)
    elseif(REJOIN_TUNE STREQUAL "use")
      target_compile_options(${target} PRIVATE -fprofile-use -flto -w)
      target_link_options(${target} INTERFACE -flto=auto -w)
    endif()
  endif()
  if(REJOIN_SANITIZE)
    list(JOIN REJOIN_SANITIZE "," kinds)
    target_compile_options(${target} PRIVATE -fsanitize=${kinds} -fno-omit-frame-pointer
                                             -fno-sanitize-recover=all)
    target_link_options(${target} PUBLIC -fsanitize=${kinds})
    # Optimising instrumented code triples its compile time. That pays off only where the tests
    # spend their time.
    if(NOT REJOIN_BUILD_FUZZERS AND NOT target MATCHES "^(rejoin_(crdt|agent_layer|replication|search_layer)|crdt_history)$")
      target_compile_options(${target} PRIVATE -O0)
    endif()
  endif()
  # libFuzzer is to see the code under test, and what the tests do beside it as little as possible.
  if(REJOIN_BUILD_FUZZERS AND NOT folder MATCHES "^${rejoin_SOURCE_DIR}/tests")
    target_compile_options(${target} PRIVATE -fsanitize=fuzzer-no-link)
  endif()
endfunction()

# rejoin_layer(engine [COLD] USES base storage ... [LIBRARIES ...] [SOURCES ...]): this folder as the
# object library rejoin_engine_layer. Its private headers are included as "engine/name.h", through a
# link in the build tree, so only the layers that name it in USES can find them. tests/source checks
# that these edges point down. A COLD layer is optimised less. WITHOUT names a subfolder to leave out.
function(rejoin_layer layer)
  cmake_parse_arguments(PARSE_ARGV 1 its "COLD" "WITHOUT" "USES;LIBRARIES;SOURCES")
  set(folder ${CMAKE_CURRENT_SOURCE_DIR}/${layer})
  rejoin_layer_headers(${layer})

  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${folder}/*.cpp)
  if(its_WITHOUT)
    list(FILTER sources EXCLUDE REGEX "/${layer}/${its_WITHOUT}/[^/]*$")
  endif()
  rejoin_units(units ${sources})
  add_library(rejoin_${layer}_layer OBJECT EXCLUDE_FROM_ALL ${units} ${its_SOURCES})
  rejoin_use_layers(rejoin_${layer}_layer ${layer} ${its_USES})
  target_link_libraries(rejoin_${layer}_layer PRIVATE ${its_LIBRARIES})
  rejoin_compile_options(rejoin_${layer}_layer)
  if(its_COLD)
    target_compile_options(rejoin_${layer}_layer PRIVATE ${rejoin_cold_options})
  endif()
endfunction()

# Makes the headers of this subfolder available to rejoin_use_layers(). They are not installed.
function(rejoin_layer_headers layer)
  set(root ${rejoin_BINARY_DIR}/layers/${layer})
  file(MAKE_DIRECTORY ${root})
  file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR}/${layer} ${root}/${layer} SYMBOLIC)
endfunction()

# Lets a target include the private headers of these layers.
function(rejoin_use_layers target)
  foreach(layer IN LISTS ARGN)
    target_include_directories(${target} PRIVATE ${rejoin_BINARY_DIR}/layers/${layer})
  endforeach()
endfunction()

# rejoin_library(crdt [COLD folder...]): the library of one component, from its src folder, as
# rejoin::crdt. The COLD subfolders are optimised less.
function(rejoin_library component)
  cmake_parse_arguments(PARSE_ARGV 1 its "" "" "COLD")
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/src/*.cpp)
  set(cold_units)
  if(its_COLD)
    list(TRANSFORM its_COLD REPLACE ".+" "${CMAKE_CURRENT_SOURCE_DIR}/src/\\0/*.cpp")
    file(GLOB_RECURSE cold_sources ${its_COLD})
    list(REMOVE_ITEM sources ${cold_sources})
    rejoin_units(cold_units ${cold_sources})
    set_property(SOURCE ${cold_units} PROPERTY COMPILE_OPTIONS ${rejoin_cold_options})
  endif()
  rejoin_units(units ${sources})
  list(APPEND units ${cold_units})
  if(REJOIN_SHARED)
    add_library(rejoin_${component} SHARED ${units})
    # Without DEFINE_SYMBOL the objects are those of the static library.
    set_target_properties(
      rejoin_${component} PROPERTIES DEFINE_SYMBOL "" VERSION ${PROJECT_VERSION}
                                     SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})
    set_property(TARGET rejoin_${component} APPEND PROPERTY INSTALL_RPATH $ORIGIN)
  else()
    add_library(rejoin_${component} STATIC ${units})
    if(NOT PROJECT_IS_TOP_LEVEL AND NOT REJOIN_INSTALL)  # built when something links it
      set_target_properties(rejoin_${component} PROPERTIES EXCLUDE_FROM_ALL ON)
    endif()
  endif()
  add_library(rejoin::${component} ALIAS rejoin_${component})
  target_include_directories(
    rejoin_${component} PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>
                               $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>
    PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/src)
  target_compile_features(rejoin_${component} PUBLIC cxx_std_20)
  rejoin_compile_options(rejoin_${component})
  rejoin_install_library(${component})
endfunction()

# rejoin_tests(crdt rejoin::crdt ...): the tests of one folder as one program, crdt_tests, registered
# with ctest case by case, and each file of them as a program of its own for who changes what it tests,
# built when asked for: crdt_clock_test. They may include what is private to their component, and run in
# the root of the repository, with the path of the command line in REJOIN_PROGRAM.
function(rejoin_tests folder)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*_test.cpp)
  rejoin_units(units ${sources})
  set(target ${folder}_tests)
  add_executable(${target} ${units})
  set(targets ${target})
  foreach(source IN LISTS sources)
    cmake_path(GET source STEM name)
    add_executable(${folder}_${name} EXCLUDE_FROM_ALL ${source})
    list(APPEND targets ${folder}_${name})
  endforeach()
  foreach(each IN LISTS targets)
    target_include_directories(${each} PRIVATE ${rejoin_SOURCE_DIR}/${folder}/src)
    rejoin_use_layers(${each} platform text host wire store core config storage)
    target_link_libraries(${each} PRIVATE ${ARGN} GTest::gtest_main GTest::gmock rapidcheck
                                          rapidcheck_gtest)
    rejoin_compile_options(${each})
    if(folder STREQUAL "command")
      add_dependencies(${each} rejoin_cli rejoin_sim)
    elseif(folder MATCHES "^(kafka|network)$")
      add_dependencies(${each} rejoin_cli)
    endif()
  endforeach()
  set(program ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/rejoin)
  gtest_discover_tests(
    ${target}
    TEST_PREFIX "${folder}."
    WORKING_DIRECTORY ${rejoin_SOURCE_DIR}
    DISCOVERY_TIMEOUT 60
    PROPERTIES TIMEOUT ${REJOIN_TEST_DEADLINE} LABELS ${target} ENVIRONMENT REJOIN_PROGRAM=${program})
endfunction()
