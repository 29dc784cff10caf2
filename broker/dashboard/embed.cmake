# Compiles the committed bundle into broker_dashboard, as the constants of bundle.hpp.

set(source "#include \"broker/dashboard/bundle.hpp\"\nusing namespace std::literals;\n")
file(GLOB files CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/bundle/*)
foreach(file ${files})
  cmake_path(GET file FILENAME name)
  string(MAKE_C_IDENTIFIER ${name} name)
  file(READ ${file} text)
  string(APPEND source "constinit const std::string_view naru::broker::bundle::${name} = "
                       "R\"naru_bundle(${text})naru_bundle\"sv;\n")
endforeach()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files})

# The copy keeps its time if the text is the same.
file(WRITE ${CMAKE_BINARY_DIR}/dashboard_bundle.new "${source}")
configure_file(${CMAKE_BINARY_DIR}/dashboard_bundle.new ${CMAKE_BINARY_DIR}/dashboard_bundle.cpp
               COPYONLY)
add_library(dashboard_bundle STATIC ${CMAKE_BINARY_DIR}/dashboard_bundle.cpp)
target_compile_options(dashboard_bundle PRIVATE -Wno-overlength-strings)
target_link_libraries(broker_dashboard PRIVATE dashboard_bundle)
