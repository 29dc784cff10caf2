# Writes build_name.cpp into the current directory, unless it would not change.
# Arguments: -DSOURCE=DIRECTORY -DVERSION=X.Y.Z
cmake_minimum_required(VERSION 3.25)

set(name ${VERSION})
if(EXISTS ${SOURCE}/.git)
  execute_process(COMMAND git -C ${SOURCE} describe --always --dirty --abbrev=8 --exclude=*
                  OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  if(NOT commit STREQUAL "")
    string(APPEND name " (${commit})")
  endif()
endif()
file(CONFIGURE OUTPUT build_name.cpp CONTENT [[
#include "storage/base/build_name.hpp"
const char* naru::build_name() { return "@name@"; }
]] @ONLY)
