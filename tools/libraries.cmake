# How each source folder becomes one static library, and what keeps the build short.
#
# Parsing and instantiating headers takes most of the compiler's time: over ten seconds for each
# file that sees a ShardCore. So a library is one translation unit, and shares a precompiled header
# with its neighbours. The fuzz build uses neither, so there each file must include what it uses.

find_program(CCACHE_PROGRAM ccache)
if(CCACHE_PROGRAM)
  # What one clone has compiled serves every other clone on the machine.
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}
      CCACHE_NOHASHDIR=1 CCACHE_SLOPPINESS=pch_defines,time_macros ${CCACHE_PROGRAM})
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)  # ccache cannot tell that from a script named c++.
    list(INSERT CMAKE_CXX_COMPILER_LAUNCHER 3 CCACHE_COMPILERTYPE=gcc)
  endif()
endif()

include_directories(${PROJECT_SOURCE_DIR})
link_libraries(Boost::headers)
add_compile_definitions(BOOST_ASIO_SEPARATE_COMPILATION BOOST_ASIO_NO_DEPRECATED)
# Keeps the path of the clone out of __FILE__, so that all clones share the compiler cache.
add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  add_compile_options(-Wno-subobject-linkage)  # A false alarm in unity builds.
  if(CCACHE_PROGRAM)
    add_compile_options(-fpch-preprocess)  # Lets ccache see which precompiled header is used.
  endif()
endif()

set(STANDARD_HEADERS <algorithm> <array> <charconv> <chrono> <deque> <filesystem> <functional> <map>
    <memory> <optional> <random> <set> <span> <string> <string_view> <utility> <variant> <vector>
    <boost/container/small_vector.hpp> <boost/system/result.hpp>
    <boost/unordered/unordered_flat_map.hpp>)
set(ASIO_HEADERS <boost/asio/awaitable.hpp> <boost/asio/io_context.hpp> <boost/asio/ip/tcp.hpp>
    <boost/asio/post.hpp> <boost/asio/steady_timer.hpp>)

# For code outside the path of a message: a release build optimizes it less, and compiles faster.
function(optimize_less target)
  target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-O1>)
endfunction()

set(NARU_PROFILE "" CACHE STRING "generate or use: the two builds of deploy/optimize.sh")

# For code on the path of a message. Link-time optimization of the rest would only take longer.
function(optimize_by_profile target)
  if(NARU_PROFILE STREQUAL generate)
    target_compile_options(${target} PRIVATE -fprofile-generate -fprofile-update=prefer-atomic)
    target_link_options(${target} INTERFACE -fprofile-generate)
  elseif(NARU_PROFILE STREQUAL use)
    # Without partial training, g++ would optimize for size whatever the training has not run.
    target_compile_options(${target} PRIVATE -flto -fprofile-use -fprofile-partial-training
                                             -fprofile-correction -Wno-missing-profile)
    # g++ 12 sees an overrun where a small_vector copies from its own buffer.
    target_link_options(${target} INTERFACE -flto=auto -Wno-stringop-overread)
  elseif(NARU_PROFILE)
    message(FATAL_ERROR "NARU_PROFILE must be generate, use or empty")
  endif()
endfunction()

# precompiled_header(NAME HEADER...): the standard headers and these. Built only if it is used.
function(precompiled_header name)
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/empty.cpp CONTENT "")
  foreach(target pch_${name} pch_${name}_cold)
    add_library(${target} OBJECT EXCLUDE_FROM_ALL ${CMAKE_BINARY_DIR}/empty.cpp)
    target_precompile_headers(${target} PRIVATE ${STANDARD_HEADERS} ${ARGN})
    if(CCACHE_PROGRAM)
      # For `#pragma once`, g++ recognizes a precompiled file by its exact bytes. So ccache must
      # compare the files, and not the preprocessor's output, which hides an edited comment.
      set_property(TARGET ${target} PROPERTY CXX_COMPILER_LAUNCHER
                   ${CMAKE_COMMAND} -E env CCACHE_DEPEND=1 ${CMAKE_CXX_COMPILER_LAUNCHER})
    endif()
  endforeach()
  optimize_less(pch_${name}_cold)
endfunction()

# Compiles the target with optimize_less() and the precompiled header NAME. g++ 12 accepts a header
# that was compiled at another optimization level, which saves compiling it twice. g++ 14 does not.
function(compile_cold target name)
  optimize_less(${target})
  if(CMAKE_BUILD_TYPE STREQUAL Release AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 13)
    string(APPEND name _cold)
  endif()
  target_precompile_headers(${target} REUSE_FROM pch_${name})
endfunction()

precompiled_header(standard)
precompiled_header(asio ${ASIO_HEADERS})

set(NARU_COMPILE_APART "" CACHE STRING
    "Absolute paths of source files to compile separately, so that a change to one builds quickly")

set(NARU_FILES_PER_UNIT "" CACHE STRING
    "Source files in each translation unit. Few make the first build slow, and an edit quick")

# Call it once all targets are defined. It overrides their own division into translation units.
function(apply_files_per_unit directory)
  get_directory_property(targets DIRECTORY ${directory} BUILDSYSTEM_TARGETS)
  if(targets)
    set_target_properties(${targets} PROPERTIES UNITY_BUILD_MODE BATCH
                                                UNITY_BUILD_BATCH_SIZE ${NARU_FILES_PER_UNIT})
  endif()
  get_directory_property(subdirectories DIRECTORY ${directory} SUBDIRECTORIES)
  foreach(subdirectory IN LISTS subdirectories)
    apply_files_per_unit(${subdirectory})
  endforeach()
endfunction()

if(NARU_FILES_PER_UNIT)
  cmake_language(DEFER CALL apply_files_per_unit ${PROJECT_SOURCE_DIR})
  find_program(MOLD_PROGRAM mold)
  if(MOLD_PROGRAM)
    add_link_options(-fuse-ld=mold)  # Otherwise linking takes most of an edit's time.
  endif()
endif()

# Compiles the target's sources as one translation unit, so names in their unnamed namespaces must
# differ. The files that follow the target are compiled separately.
function(compile_together target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
  set_source_files_properties(${ARGN} ${NARU_COMPILE_APART}
                              PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endfunction()

# No translation unit may need more than 1.3 GB. This makes g++ collect its garbage more often near
# that size, which costs time.
function(limit_memory target)
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    target_compile_options(${target} PRIVATE --param=ggc-min-heapsize=600000
                                             --param=ggc-min-expand=15)
  endif()
endfunction()

set(LAYERS ${PROJECT_SOURCE_DIR}/tools/layers.txt)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${LAYERS})

# naru_library(FOLDER [COLD] [PCH NAME] [WITH LIBRARY] [USES LIBRARY...] [APART FILE...]
#              [EXCEPT FILE...] [UNITS NUMBER])
#
# Makes a library of the folder's .cpp files: broker/session/front becomes broker_session_front.
# It links the folders that tools/layers.txt lets it include.
#   COLD    see optimize_less()
#   PCH     its precompiled header; `standard` by default
#   WITH    compiles it in that library's translation unit, which saves a small folder the headers
#   USES    external libraries
#   APART   files that are not part of the library's one translation unit
#   EXCEPT  files that belong to another target
#   UNITS   for a large library: so many translation units, with limit_memory()
function(naru_library folder)
  cmake_parse_arguments(LIB "COLD" "PCH;WITH;UNITS" "USES;APART;EXCEPT" ${ARGN})
  set(directory ${CMAKE_CURRENT_SOURCE_DIR}/${folder})
  file(REAL_PATH ${directory} real)
  file(REAL_PATH ${PROJECT_SOURCE_DIR} root)
  file(RELATIVE_PATH path ${root} ${real})
  string(REPLACE / _ name ${path})

  file(GLOB sources CONFIGURE_DEPENDS ${directory}/*.cpp)
  list(TRANSFORM LIB_EXCEPT PREPEND ${directory}/)
  list(TRANSFORM LIB_APART PREPEND ${directory}/)
  list(REMOVE_ITEM sources ${LIB_EXCEPT})

  file(STRINGS ${LAYERS} lines REGEX "^${path}:")
  string(REGEX REPLACE "${path}:" "" edges "${lines}")
  string(REPLACE / _ edges "${edges}")
  string(REGEX MATCHALL "[a-z0-9_]+" edges "${edges}")
  if(LIB_WITH)
    list(REMOVE_ITEM edges ${LIB_WITH})
    target_sources(${LIB_WITH} PRIVATE ${sources})
    target_link_libraries(${LIB_WITH} PUBLIC ${edges} PRIVATE ${LIB_USES})
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE ${LIB_WITH})
    return()
  endif()
  add_library(${name} STATIC ${sources})
  target_link_libraries(${name} PUBLIC ${edges} PRIVATE ${LIB_USES})

  if(NOT LIB_PCH)
    set(LIB_PCH standard)
  endif()
  compile_together(${name} ${LIB_APART})
  if(LIB_UNITS)
    list(LENGTH sources count)
    math(EXPR count "(${count} + ${LIB_UNITS} - 1) / ${LIB_UNITS}")
    set_target_properties(${name} PROPERTIES UNITY_BUILD_BATCH_SIZE ${count})
    limit_memory(${name})
  endif()
  if(LIB_COLD)
    compile_cold(${name} ${LIB_PCH})
  else()
    target_precompile_headers(${name} REUSE_FROM pch_${LIB_PCH})
    optimize_by_profile(${name})
  endif()
endfunction()
