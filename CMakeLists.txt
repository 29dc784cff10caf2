cmake_minimum_required(VERSION 3.25...4.4)
project(naru VERSION 0.6.0 LANGUAGES C CXX)

# Naru is developed with GCC 16. The packages and the image are built with the g++ 14 of Debian 13.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 14)
  message(FATAL_ERROR "${CMAKE_CXX_COMPILER} is GCC ${CMAKE_CXX_COMPILER_VERSION}, and Naru needs "
    "GCC 14 or later. Build on Debian 13, for example in a container. Or install GCC 16, delete "
    "${CMAKE_BINARY_DIR}, and set CXX to the new g++.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # There are none, and the scan would preprocess every file.
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-Og -g1")  # Sanitizers: lines are wanted, speed is not.

set(NARU_SANITIZE "" CACHE STRING "Sanitizers, as -fsanitize takes them")
option(NARU_WERROR "Treat compiler warnings as errors" OFF)
option(NARU_FUZZ "Build the libFuzzer targets (clang)" OFF)

find_package(Boost 1.81 REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(Threads REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(CURL REQUIRED)
find_package(ZLIB REQUIRED)
find_package(spdlog REQUIRED)
find_package(CLI11 REQUIRED)
find_library(ROCKSDB_LIBRARY rocksdb REQUIRED)
find_library(RDKAFKA_LIBRARY rdkafka REQUIRED)
find_library(ZSTD_LIBRARY zstd REQUIRED)
find_library(LZ4_LIBRARY lz4 REQUIRED)
find_library(SNAPPY_LIBRARY snappy REQUIRED)
find_library(PROTOBUF_LIBRARY protobuf REQUIRED)
find_library(CCTZ_LIBRARY cctz REQUIRED)
find_library(PUGIXML_LIBRARY pugixml REQUIRED)
find_library(PQ_LIBRARY pq REQUIRED)

# A libstdc++ that was built for an old glibc times a condition variable by the wall clock. A clock
# that is set back would then delay a commit by as much.
add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1)
add_compile_options(-Wall -Wextra -Wshadow -Wconversion)
if(NARU_WERROR)
  add_compile_options(-Werror)
endif()
if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(arm|aarch64)")
  add_compile_options(-fsigned-char)  # As on every other machine that it is tested on.
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # g++ 12 sees overlaps, unset members and overruns in std::string and std::optional that are not
  # there.
  add_compile_options(-Wno-restrict -Wno-maybe-uninitialized -Wno-stringop-overflow)
endif()
if(CMAKE_SIZEOF_VOID_P EQUAL 4)
  add_compile_definitions(_FILE_OFFSET_BITS=64)  # Files and disks have more than 2 GiB there, too.
endif()
if(NARU_SANITIZE)
  add_compile_options(-fsanitize=${NARU_SANITIZE} -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${NARU_SANITIZE})
  if(NARU_SANITIZE MATCHES address)
    # These four double the time of the build; ASan and the hardware find what they would.
    add_compile_options(-fno-sanitize=vptr,null,alignment,object-size)
  endif()
  if(NARU_SANITIZE MATCHES thread AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    add_compile_options(-Wno-tsan)
  endif()
endif()
if(NARU_FUZZ)
  add_compile_options(-Wno-deprecated-declarations)  # clang 19 warns inside libstdc++ 12.
  add_compile_options(-Wno-shadow)  # clang also warns across the files of a unity build.
  add_compile_options(-fsanitize=fuzzer-no-link,address,undefined)
  add_link_options(-fsanitize=address,undefined)
endif()

include(tools/libraries.cmake)

# The commit is compiled into a library of its own, so a new commit recompiles one line.
add_custom_target(read_commit BYPRODUCTS ${CMAKE_BINARY_DIR}/build_name.cpp
                  COMMAND ${CMAKE_COMMAND} -DSOURCE=${PROJECT_SOURCE_DIR} -DVERSION=${PROJECT_VERSION}
                          -P ${PROJECT_SOURCE_DIR}/tools/build_name.cmake)
add_library(build_name STATIC ${CMAKE_BINARY_DIR}/build_name.cpp)

enable_testing()
add_subdirectory(storage)
add_subdirectory(cluster)
add_subdirectory(broker)
add_subdirectory(tools)
add_subdirectory(test/sim)
add_subdirectory(deploy)
# Who only runs the broker need not install what the tests need.
find_package(Catch2 QUIET)
find_package(benchmark QUIET)
find_library(PAHO_C_LIBRARY paho-mqtt3cs)
if(Catch2_FOUND)
  add_subdirectory(test)
else()
  message(STATUS "no tests: they need the packages of test/basic_packages.txt")
endif()
