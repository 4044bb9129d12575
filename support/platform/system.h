// What the operating system knows about this machine and its processes.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace rejoin::platform {

// Can be passed to exec() to start this program again, even if its file has been replaced.
inline constexpr char own_program[] = "/proc/self/exe";

// These return an empty string if the system does not know.
std::string own_program_path();
std::string path_of_descriptor(int descriptor);
std::string process_name(pid_t process);
std::string boot_id();  // changes when the machine restarts

// The file of the system's CA certificates, or null. A static or bundled library has the path of
// its build machine as `built_in`, which may not exist here.
const char* ca_bundle(const char* built_in);

pid_t parent_of(pid_t process);  // 0 if the process is gone
// Kills this process when the thread that forked it ends. Async-signal-safe.
void end_with_parent();

// Names the calling thread for tools such as `top -H`. At most 15 characters.
void name_thread(const char* name);

// The number of descriptors that this process may open.
std::size_t descriptor_limit();
void raise_descriptor_limit();

struct ResidentMemory {
  std::size_t all = 0;
  std::size_t of_files = 0;
};
ResidentMemory resident_memory();
std::size_t allocated_bytes();

// Distinguishes a file from its copies. The birth time is 0 if the file system does not record it.
struct FileIdentity {
  std::uint64_t inode = 0;
  std::uint64_t birth_seconds = 0;
  std::uint64_t birth_nanoseconds = 0;
};
std::optional<FileIdentity> identity_of(const std::string& path);

}  // namespace rejoin::platform
