// A connection to the admin socket that exchanges raw lines.
#pragma once

#include <sys/socket.h>

#include <array>
#include <nlohmann/json.hpp>
#include <string>

#include "nodes.h"
#include "platform/unix_socket.h"

namespace rejoin::node {

class AdminLines {
 public:
  explicit AdminLines(const std::string& path) : socket_(must(connect_unix(path))) {
    const timeval limit{patience.count() / 1000, 0};
    ::setsockopt(socket_.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  }

  void send(const std::string& bytes) { EXPECT_TRUE(write_all(socket_.get(), bytes)); }

  std::string receive() {
    std::array<char, 4096> buffer{};
    while (input_.find('\n') == std::string::npos) {
      const auto count = ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
      if (count <= 0) throw std::runtime_error("the node did not respond");
      input_.append(buffer.data(), static_cast<std::size_t>(count));
    }
    std::string line = input_.substr(0, input_.find('\n'));
    input_.erase(0, line.size() + 1);
    return line;
  }

  // Waits until the node has released the connection's resources and closed it.
  void close() {
    EXPECT_EQ(::shutdown(socket_.get(), SHUT_WR), 0);
    char unexpected = 0;
    EXPECT_EQ(::recv(socket_.get(), &unexpected, 1, 0), 0);
  }

 private:
  Descriptor socket_;
  std::string input_;
};

}  // namespace rejoin::node
