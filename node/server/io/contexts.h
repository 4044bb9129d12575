// The Asio objects of a server. Only this folder includes Asio, which is slow to compile.
#pragma once

#include <array>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <utility>

namespace rejoin::node {

namespace asio = boost::asio;

using LoopExecutor = asio::io_context::executor_type;
using WatchedSocket = asio::posix::basic_stream_descriptor<LoopExecutor>;
using LoopTimer =
    asio::basic_waitable_timer<std::chrono::steady_clock,
                               asio::wait_traits<std::chrono::steady_clock>, LoopExecutor>;

// Of one event loop.
struct IoContexts {
  explicit IoContexts(asio::io_context& shared_pool) : pool(shared_pool) {}

  asio::io_context loop{1};
  asio::io_context& pool;
  bool has_after_turn = false;           // Connection::after_turn()
  std::array<char, 64U << 10> buffer{};  // shared, so that an idle connection needs none
};

}  // namespace rejoin::node
