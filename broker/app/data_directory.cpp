// broker/app/data_directory.cpp
#include "broker/app/data_directory.hpp"

#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>
#include <filesystem>

namespace naru::broker {

Result<void> lock_data_directory(const std::string& path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (error) {
    return Error{Errc::io, "cannot create the data directory " + path + ": " + error.message() +
                               "; choose another with persistence_location"};
  }
  // Opening the store explains any other failure. NFS cannot lock a directory, but locks the store.
  const int directory = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (::flock(directory, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) return {};
  return Error{Errc::busy, "the data directory " + path +
                               " is in use; stop the other narud, or give each node its own "
                               "persistence_location"};
}

}  // namespace naru::broker
