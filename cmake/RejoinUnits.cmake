# Most of the time that a file takes to compile goes into headers and templates that its neighbours
# need as well. So the files of a folder are compiled together, some at a time, and small folders with
# their neighbours: a unit is a file that includes them. What is local to a file therefore needs a name
# that no other file of its component has.
# (A precompiled header saves much less: every file instantiates the templates again.)
set(REJOIN_UNITS ON CACHE STRING "Compile files of one folder together; SMALL: half as many at a time, \
for changing them; OFF: each alone, as clang-tidy wants them")

# rejoin_units(variable 100000 source...): the units of sources that lie below this folder, with up to
# so many bytes of source each. Fewer units make a first build quicker, smaller ones every later one.
function(rejoin_units variable unit_bytes_max)
  if(NOT REJOIN_UNITS)
    set(${variable} ${ARGN} PARENT_SCOPE)
    return()
  elseif(REJOIN_UNITS STREQUAL "SMALL")
    math(EXPR unit_bytes_max "${unit_bytes_max} / 2")
  endif()
  set(units)
  set(unit_folder)
  foreach(source IN LISTS ARGN)
    cmake_path(GET source PARENT_PATH folder)
    file(SIZE ${source} size)
    list(APPEND sizes_in_${folder} ${size})
  endforeach()
  set(bytes 0)
  # A path sorts beside those of its own folder when its last part is cut off by a blank.
  list(TRANSFORM ARGN REPLACE "/([^/]*)$" " \\1")
  list(SORT ARGN)
  list(TRANSFORM ARGN REPLACE " ([^ ]*)$" "/\\1")
  foreach(source IN LISTS ARGN)
    cmake_path(GET source PARENT_PATH folder)
    cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} OUTPUT_VARIABLE name)
    file(SIZE ${source} size)
    # A folder begins where there is room for all of it.
    set(needed ${size})
    if(NOT folder STREQUAL unit_folder)
      list(JOIN sizes_in_${folder} " + " needed)
      set(unit_folder ${folder})
    endif()
    math(EXPR needed "${bytes} + ${needed}")
    math(EXPR bytes "${bytes} + ${size}")
    if(NOT units OR needed GREATER unit_bytes_max)
      # A unit has the name of its first file.
      set(unit ${CMAKE_CURRENT_BINARY_DIR}/units/${name})
      list(APPEND units ${unit})
      set(text_of_${unit} "")
      set(bytes ${size})
    endif()
    # By its path from the unit, which adds nothing to the include path.
    cmake_path(GET unit PARENT_PATH unit_parent)
    cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${unit_parent} OUTPUT_VARIABLE from_unit)
    string(APPEND text_of_${unit} "#include \"${from_unit}\"\n")
  endforeach()
  foreach(unit IN LISTS units)
    file(CONFIGURE OUTPUT ${unit} CONTENT "${text_of_${unit}}")
  endforeach()
  set(${variable} ${units} PARENT_SCOPE)
endfunction()
