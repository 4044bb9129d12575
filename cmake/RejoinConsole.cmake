# cmake -D FOLDER=console/page -D OUTPUT=x.cpp -P RejoinConsole.cmake: the console as C++.
# Styles and modules go into the page, since a browser takes longer to ask for them than to run them.

# Each module becomes a function that runs at its first import. console/README.md says what it may do.
set(script "const $code = {}, $run = {}, $import = (name) => ($run[name] ??= $code[name]());\n")
file(GLOB modules RELATIVE ${FOLDER} ${FOLDER}/*.js)
foreach(module IN LISTS modules)
  file(READ ${FOLDER}/${module} code)
  set(export "\nexport ((async function|function|class|const) [A-Za-z0-9_]+)")
  string(REGEX MATCHALL "${export}" exports "${code}")
  list(TRANSFORM exports REPLACE ".* " "")
  list(JOIN exports ", " exports)
  string(REGEX REPLACE "${export}" "\n\\1" code "${code}")
  string(REGEX REPLACE "\nimport ({[^}]*}) from (\"[^\"]*\")" "\nconst \\1 = $import(\\2)" code "${code}")
  string(REPLACE " import(" " $import(" code "${code}")
  if(code MATCHES "\n(import|export) [^\n]*|</script|<!--")
    message(FATAL_ERROR "${FOLDER}/${module} cannot be put into the page: ${CMAKE_MATCH_0}")
  endif()
  string(APPEND script "$code[\"./${module}\"] = () => {\n${code}return { ${exports} };\n};\n")
endforeach()

file(READ ${FOLDER}/base.css base)
file(READ ${FOLDER}/views.css views)
file(READ ${FOLDER}/logo.svg logo)
file(READ ${FOLDER}/index.html page)
string(REPLACE "</style>" "${base}${views}</style>" page "${page}")
string(REPLACE "</script>" "${script}$import(\"./main.js\");</script>" page "${page}")

file(WRITE ${OUTPUT} "#include \"server/http/console_files.h\"
#pragma GCC diagnostic ignored \"-Woverlength-strings\"
using namespace std::string_view_literals;
const std::string_view rejoin::node::console_page = R\"console_file(${page})console_file\"sv;
const std::string_view rejoin::node::console_logo = R\"console_file(${logo})console_file\"sv;
")
