#include "scenario/shipped.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "platform/system.h"
#include "rejoin/node/text_file.h"

namespace rejoin::simulation {

namespace fs = std::filesystem;

namespace {

// An installation can be moved, or made elsewhere than it was configured for.
fs::path beside_the_program() {
  const fs::path program = platform::own_program_path();
  return program.parent_path() / REJOIN_SIMULATION_FROM_PROGRAM;
}

}  // namespace

std::vector<std::string> shipped_folders(const std::string& kind) {
  std::vector<std::string> all;
  for (const fs::path& folder :
       {fs::path("simulation"), beside_the_program(), fs::path(REJOIN_SOURCE_SIMULATION),
        fs::path(REJOIN_INSTALLED_SIMULATION)}) {
    all.push_back((folder / kind).lexically_normal().string());
  }
  return all;
}

Result<std::string> find_shipped(const std::string& what, const std::string& command,
                                 const std::string& name_or_path) {
  std::error_code ignored;
  if (fs::exists(name_or_path, ignored)) return name_or_path;
  if (name_or_path.find('/') == std::string::npos) {
    for (const auto& folder : shipped_folders(what + 's')) {
      const fs::path path = fs::path(folder) / (name_or_path + ".toml");
      if (fs::exists(path, ignored)) return path.string();
    }
  }
  return make_error(
      ErrorCode::not_found,
      "no such " + what + ": it is neither a file nor a built-in name (see " + command + ')',
      name_or_path);
}

Result<std::string> read_file(const std::string& what, const std::string& path) {
  auto text = node::read_text(path);
  if (text || text.error().code == ErrorCode::malformed) return text;
  return make_error(ErrorCode::not_found, "cannot read the " + what + "; check the file name",
                    path);
}

std::vector<std::string> shipped_files(const std::string& kind) {
  for (const auto& folder : shipped_folders(kind)) {
    std::vector<std::string> paths;
    std::error_code missing;
    for (const auto& entry : fs::directory_iterator(folder, missing)) {
      if (entry.path().extension() == ".toml") paths.push_back(entry.path().string());
    }
    if (paths.empty()) continue;
    std::sort(paths.begin(), paths.end());
    return paths;
  }
  return {};
}

}  // namespace rejoin::simulation
