# Installs the runtime libraries of a GCC that is not the system's into lib/naru/gcc. Its programs
# need a newer libstdc++ than Debian has. They are not linked with it statically, because RocksDB
# and other C++ libraries would then load Debian's libstdc++ beside it.

if(CMAKE_CROSSCOMPILING OR NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  return()
endif()

function(find_gcc_library name result)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=${name}
                  OUTPUT_VARIABLE path OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  file(REAL_PATH ${path} path)
  set(${result} ${path} PARENT_SCOPE)
endfunction()

find_gcc_library(libstdc++.so.6 library)
if(library MATCHES "^(/usr)?/lib" OR NOT EXISTS ${library})
  return()
endif()

foreach(name libstdc++.so.6 libgcc_s.so.1)
  find_gcc_library(${name} library)
  add_custom_command(OUTPUT ${PACKED}/${name}
    COMMAND ${CMAKE_COMMAND} -E make_directory ${PACKED}
    COMMAND ${CMAKE_STRIP} --strip-unneeded -o ${PACKED}/${name} ${library}
    DEPENDS ${library} VERBATIM)
  target_sources(naru_package_files PRIVATE ${PACKED}/${name})
  install(FILES ${PACKED}/${name} DESTINATION lib/naru/gcc)
endforeach()
set(GCC_VERSION ${CMAKE_CXX_COMPILER_VERSION})
configure_file(${CMAKE_CURRENT_LIST_DIR}/gcc-runtime.copyright ${PACKED}/gcc-runtime.copyright @ONLY)
install(FILES ${PACKED}/gcc-runtime.copyright DESTINATION share/doc/naru)

# The build directory has no lib/naru/gcc, so its programs load the compiler's own copies.
set_target_properties(narud naru PROPERTIES INSTALL_RPATH $ORIGIN/../lib/naru/gcc)
set_target_properties(naru_drill PROPERTIES INSTALL_RPATH $ORIGIN/gcc)
set_target_properties(narud naru naru_drill PROPERTIES BUILD_WITH_INSTALL_RPATH ON)
