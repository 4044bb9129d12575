#include "server/io/socket_lines.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <system_error>

namespace rejoin::node {

Result<std::string> read_socket_line(int socket, std::string& received,
                                     std::chrono::steady_clock::time_point deadline) {
  std::size_t searched = 0;
  char buffer[64 << 10];
  for (;;) {
    const std::size_t end = received.find('\n', searched);
    if (end != std::string::npos) {
      std::string line = received.substr(0, end);
      received.erase(0, end + 1);
      return line;
    }
    searched = received.size();

    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    pollfd readable{socket, POLLIN, 0};
    const int ready = ::poll(
        &readable, 1,
        static_cast<int>(std::max<std::int64_t>(0, std::min<std::int64_t>(left.count(), 1 << 30))));
    if (ready < 0 && errno == EINTR) continue;
    if (ready == 0 && std::chrono::steady_clock::now() < deadline) continue;
    if (ready == 0) return make_error(ErrorCode::timeout, "the node did not answer in time");
    const ssize_t count = ::recv(socket, buffer, sizeof buffer, 0);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0 && errno != ECONNRESET) {
      return make_error(ErrorCode::io, std::generic_category().message(errno));
    }
    if (count <= 0) return make_error(ErrorCode::closed, "the node closed the admin connection");
    received.append(buffer, static_cast<std::size_t>(count));
  }
}

}  // namespace rejoin::node
