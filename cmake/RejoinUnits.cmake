# Much of a file's compile time goes into templates that its neighbours instantiate as well. So sources
# are compiled together: a unit is a generated file that includes several of them. A file-local name must
# therefore be unique within its component. A precompiled header would save only the parsing.
set(REJOIN_UNITS ON CACHE STRING "Compile several sources together; SMALL: fewer at a time, for quick \
incremental builds; OFF: each alone")

# rejoin_units(VARIABLE SOURCE...): divides sources below the current folder into units of similar size.
# Larger units shorten the first build. Smaller ones shorten later builds and need less memory.
function(rejoin_units variable)
  if(NOT REJOIN_UNITS)
    set(${variable} ${ARGN} PARENT_SCOPE)
    return()
  endif()
  set(unit_bytes_max 310000)
  if(REJOIN_UNITS STREQUAL "SMALL")
    set(unit_bytes_max 55000)
  endif()
  set(total 1)
  foreach(source IN LISTS ARGN)
    file(SIZE ${source} size)
    math(EXPR total "${total} + ${size}")
  endforeach()
  math(EXPR count "${total} / ${unit_bytes_max} + 1")

  # With a blank before the file name, the files of a folder sort before its subfolders.
  list(TRANSFORM ARGN REPLACE "/([^/]*)$" " \\1")
  list(SORT ARGN)
  list(TRANSFORM ARGN REPLACE " ([^ ]*)$" "/\\1")
  set(units)
  set(offset 0)
  set(previous -1)
  foreach(source IN LISTS ARGN)
    file(SIZE ${source} size)
    math(EXPR index "(${offset} + ${size} / 2) * ${count} / ${total}")
    math(EXPR offset "${offset} + ${size}")
    if(NOT index EQUAL previous)
      # A unit has the name of its first file.
      cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} OUTPUT_VARIABLE name)
      set(unit ${CMAKE_CURRENT_BINARY_DIR}/units/${name})
      list(APPEND units ${unit})
      set(text_of_${unit} "")
      set(previous ${index})
    endif()
    # A relative path needs no entry in the include path, and is the same in every clone.
    cmake_path(GET unit PARENT_PATH unit_parent)
    cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${unit_parent} OUTPUT_VARIABLE from_unit)
    string(APPEND text_of_${unit} "#include \"${from_unit}\"\n")
  endforeach()
  foreach(unit IN LISTS units)
    file(CONFIGURE OUTPUT ${unit} CONTENT "${text_of_${unit}}")
  endforeach()
  set(${variable} ${units} PARENT_SCOPE)
endfunction()
