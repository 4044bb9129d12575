# Run by ctest: see CMakeLists.txt beside this file.
set(prefix ${scratch}/prefix)
set(consumer_build ${scratch}/consumer)
file(REMOVE_RECURSE ${prefix} ${consumer_build})

function(step)
  execute_process(COMMAND ${ARGV} COMMAND_ECHO STDOUT COMMAND_ERROR_IS_FATAL ANY)
endfunction()

step(${CMAKE_COMMAND} --install ${build} --prefix ${prefix} --component development)
step(${CMAKE_COMMAND} -S ${consumer} -B ${consumer_build} -G ${generator}
     -D CMAKE_PREFIX_PATH=${prefix} -D CMAKE_CXX_COMPILER=${cxx} -D CMAKE_C_COMPILER=${c}
     -D CMAKE_BUILD_TYPE=Release)
step(${CMAKE_COMMAND} --build ${consumer_build})
step(${consumer_build}/consumer)

# pkg-config names all that the same object has to be linked with.
if(NOT sanitized)
  file(GLOB_RECURSE description ${prefix}/rejoin.pc)
  cmake_path(GET description PARENT_PATH descriptions)
  set(ENV{PKG_CONFIG_PATH} ${descriptions}:$ENV{PKG_CONFIG_PATH})
  execute_process(COMMAND pkg-config --libs rejoin OUTPUT_VARIABLE flags COMMAND_ERROR_IS_FATAL ANY)
  separate_arguments(flags UNIX_COMMAND "${flags}")
  step(${cxx} ${consumer_build}/CMakeFiles/consumer.dir/main.cpp.o ${flags} -Wl,-rpath,${descriptions}/..
       -o ${consumer_build}/by_pkg_config)
  step(${consumer_build}/by_pkg_config)
endif()

# The program finds what is installed beside it.
step(${CMAKE_COMMAND} --install ${build} --prefix ${prefix} --component program)
file(WRITE ${prefix}/share/rejoin/scenarios/only_here.toml "name = \"only_here\"\nduration = \"1s\"\n")
execute_process(COMMAND ${prefix}/bin/rejoin sim only_here WORKING_DIRECTORY ${scratch}
                COMMAND_ECHO STDOUT COMMAND_ERROR_IS_FATAL ANY)
