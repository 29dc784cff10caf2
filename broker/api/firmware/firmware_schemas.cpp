// broker/api/firmware/firmware_schemas.cpp
#include "broker/api/schema/schema_tables.hpp"

// clang-format off
const std::initializer_list<naru::broker::BodySchema> naru::broker::firmware_schemas{
  {"FirmwareName", "Names a file of the catalogue", R"(
    name!str What the file updates, such as `gateway`
    version!str Its version)"},
  {"FirmwareFile", "A file of the catalogue", R"(
    +FirmwareName
    size!int Its bytes
    sha256!str Its SHA-256, in hexadecimal
    created_at!int The time at which it was added
    missing:[int])"},
  {"FirmwareFiles", "The catalogue, newest first", R"(
    enabled!bool False without `firmware_url`
    files![FirmwareFile])"},
  {"FirmwareVersion", "The devices that report one version", R"(
    version!str The reported value
    devices!int Their number)"},
  {"FirmwareVersions", "The versions in the fleet, the most common first", R"(
    field!str The reported value that was read
    versions![FirmwareVersion]
    others!int The devices whose version is not among the first 100, or exceeds 128 bytes
    unknown!int The devices that have a state without that value
    +Gaps)"},
};
// clang-format on
