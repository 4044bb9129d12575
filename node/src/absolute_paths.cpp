#include "absolute_paths.h"

#include <sys/un.h>

#include <filesystem>

namespace rejoin::node {

void make_paths_absolute(NodeOptions& options, const std::string& working_directory) {
  const auto absolute = [&](const std::string& path) -> std::string {
    return path.empty() ? path : (std::filesystem::path(working_directory) / path).string();
  };
  // A socket's path has a length limit, which its relative form may still meet.
  const std::string socket = options.admin_socket_path();
  if (absolute(socket).size() < sizeof(sockaddr_un::sun_path)) {
    options.admin_socket = absolute(options.admin_socket);
  } else if (socket.size() < sizeof(sockaddr_un::sun_path)) {
    options.admin_socket = socket;
  }
  BackupConfig& backup = options.backup;
  for (std::string* path :
       {&options.directory, &options.key_file, &options.http.certificate_file,
        &options.http.key_file, &options.redis.certificate_file, &options.redis.key_file,
        &backup.ca_file, &backup.web_identity_token_file, &backup.access_key_id_file,
        &backup.secret_access_key_file, &backup.session_token_file, &options.encryption.key_file,
        &options.wss.ca_file}) {
    *path = absolute(*path);
  }
  for (AccessRule& rule : options.access) rule.token_file = absolute(rule.token_file);
}

}  // namespace rejoin::node
