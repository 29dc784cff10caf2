# One library for each folder of the command line. libraries.cmake explains the arguments.

# Json converts only where the code says so; a Result of it would be ambiguous otherwise.
add_compile_definitions(JSON_USE_IMPLICIT_CONVERSIONS=0)
link_libraries(CLI11::CLI11 nlohmann_json::nlohmann_json)
precompiled_header(cli <CLI/CLI.hpp> <nlohmann/json.hpp>)

naru_library(naru/cli COLD PCH cli USES CURL::libcurl)
naru_library(naru/client PCH cli USES OpenSSL::SSL CURL::libcurl)
naru_library(naru/manage WITH tools_naru_cli)
naru_library(naru/admin COLD PCH cli)
naru_library(naru/cluster COLD PCH cli)
naru_library(naru/config COLD PCH cli)
naru_library(naru/description COLD PCH cli)
naru_library(naru/store COLD PCH cli)
naru_library(naru/import WITH tools_naru_store)
naru_library(naru/backup COLD PCH cli)
naru_library(naru/bench PCH cli)
naru_library(naru/fleet COLD PCH cli)
naru_library(naru/demo WITH tools_naru_admin)

add_executable(naru naru/main.cpp)
target_link_libraries(naru PRIVATE tools_naru_admin tools_naru_backup tools_naru_bench
                                   tools_naru_config tools_naru_description tools_naru_fleet
                                   tools_naru_import build_name)
compile_cold(naru cli)

# Only the release archive has it. It runs before any library is found, so it is static.
add_executable(naru_launcher EXCLUDE_FROM_ALL launcher/launcher.cpp)
set_target_properties(naru_launcher PROPERTIES LINK_LIBRARIES "")
target_link_options(naru_launcher PRIVATE -static-pie -Wl,--gc-sections)
target_compile_options(naru_launcher PRIVATE -fPIE)
