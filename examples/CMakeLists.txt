# Small programs that a reader can start from; each is run as a test.
function(rejoin_example name expected)
  add_executable(example_${name} ${name}.cpp)
  target_link_libraries(example_${name} PRIVATE rejoin::node)
  rejoin_compile_options(example_${name})
  add_test(NAME examples.${name} COMMAND example_${name} ${ARGN})
  set_tests_properties(examples.${name} PROPERTIES PASS_REGULAR_EXPRESSION ${expected} TIMEOUT 60
                                                   LABELS examples)
endfunction()

rejoin_example(first_program "^ada made 1 call\n$")
rejoin_example(service "^1 turn for the small model\nspending too much: out_of_range\n120 tokens spent\n$"
               ${CMAKE_CURRENT_BINARY_DIR}/service-data)
rejoin_example(agent_session "2 calls, 270 tokens in, 29 out\nboth nodes agree\n$")
rejoin_example(agent_workflow "book by bob\nsearch is done: search by ada\n  done twice: search by bob\nboth nodes agree\n$")
rejoin_example(agent_training "^at step 2000, best 0.93, which failed\nv1 is that of step 1000\nboth nodes agree\n$")
rejoin_example(agent_decisions "settled:\ncarol takes the window\nboth nodes agree\n$")
rejoin_example(agent_capacity "^180 came back\n120 spent, 880 available\n20 expected in the next minute\nboth nodes agree\n$")

if(TARGET rejoin::simulation)
  rejoin_example(seats "seed 4 failed.*no seat is sold twice" run application --seeds 1..20)
  target_link_libraries(example_seats PRIVATE rejoin::simulation)
  add_executable(example_seats_escrow seats.cpp)
  target_link_libraries(example_seats_escrow PRIVATE rejoin::simulation)
  target_compile_definitions(example_seats_escrow PRIVATE USES_ESCROW)
  rejoin_compile_options(example_seats_escrow)
  add_test(NAME examples.seats_escrow COMMAND example_seats_escrow run application --seeds 1..200)
  set_tests_properties(examples.seats_escrow PROPERTIES TIMEOUT 300 LABELS examples)
endif()

add_test(NAME examples.the_readme_shows_the_first_program
         COMMAND ${CMAKE_COMMAND} -D source=${rejoin_SOURCE_DIR} -P
                 ${CMAKE_CURRENT_SOURCE_DIR}/readme_shows_first_program.cmake)
set_tests_properties(examples.the_readme_shows_the_first_program PROPERTIES LABELS examples)
