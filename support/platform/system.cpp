#include "platform/system.h"

#include <fcntl.h>
#include <malloc.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace rejoin::platform {

namespace {

std::string link_target(const std::string& link) {
  std::error_code unknown;
  return std::filesystem::read_symlink(link, unknown).string();
}

std::string status_field(pid_t process, const std::string& name) {
  std::ifstream status("/proc/" + std::to_string(process) + "/status");
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with(name + ":\t")) return line.substr(name.size() + 2);
  }
  return "";
}

}  // namespace

std::string own_program_path() { return link_target(own_program); }

std::string path_of_descriptor(int descriptor) {
  return link_target("/proc/self/fd/" + std::to_string(descriptor));
}

std::string process_name(pid_t process) { return status_field(process, "Name"); }

std::string boot_id() {
  std::ifstream file("/proc/sys/kernel/random/boot_id");
  std::string id;
  std::getline(file, id, '\0');  // with its line end, which is part of the stored hash
  return id;
}

const char* ca_bundle(const char* built_in) {
  for (const char* path : {built_in, "/etc/ssl/certs/ca-certificates.crt",
                           "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem"}) {
    if (path != nullptr && ::access(path, R_OK) == 0) return path;
  }
  return nullptr;
}

pid_t parent_of(pid_t process) {
  return static_cast<pid_t>(std::strtol(status_field(process, "PPid").c_str(), nullptr, 10));
}

void end_with_parent() { ::prctl(PR_SET_PDEATHSIG, SIGKILL); }

void name_thread(const char* name) { ::prctl(PR_SET_NAME, name); }

std::size_t descriptor_limit() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : SIZE_MAX;
}

void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

std::size_t allocated_bytes() {
#if __GLIBC_PREREQ(2, 33)
  const auto heap = ::mallinfo2();
  return heap.uordblks + heap.hblkhd;
#else
  const auto heap = ::mallinfo();
  return std::size_t{static_cast<unsigned>(heap.uordblks)} + static_cast<unsigned>(heap.hblkhd);
#endif
}

ResidentMemory resident_memory() {
  std::size_t mapped = 0;
  std::size_t all = 0;
  std::size_t of_files = 0;
  std::ifstream statm("/proc/self/statm");
  statm.imbue(std::locale::classic());
  if (!(statm >> mapped >> all >> of_files)) return {allocated_bytes()};
  const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  return {all * page, of_files * page};
}

std::optional<FileIdentity> identity_of(const std::string& path) {
  struct statx found {};
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &found) != 0) return {};
  if ((found.stx_mask & STATX_BTIME) == 0) return FileIdentity{found.stx_ino};
  return FileIdentity{found.stx_ino, static_cast<std::uint64_t>(found.stx_btime.tv_sec),
                      found.stx_btime.tv_nsec};
}

}  // namespace rejoin::platform
