#include "server/io/connection.h"

namespace rejoin::node {

void Connection::set_working(bool is_working) {
  const bool works = is_working && !has_input_ended_;
  const bool has_worked = idle_since_.exchange(works ? no_deadline : steady_now()) == no_deadline;
  if (works != has_worked) works ? ++load_.working : --load_.working;
}

void Connection::close() {
  has_input_ended_ = is_closed_ = true;
  set_working(false);
  shut_down();
  resume();
}

void Connection::resume() {
  if (waiting_) std::exchange(waiting_, {}).resume();
}

Task<bool> Connection::read(Deadline deadline) {
  const std::size_t before = input_.size();
  const NextEvent input{{}, *this, deadline, true};
  while (input_.size() == before && !has_input_ended_ && !is_closed_ && steady_now() < deadline) {
    if (load_.is_draining && input_.empty() && !delays_stop()) break;
    co_await input;
  }
  co_return input_.size() > before;
}

Task<bool> Connection::flush(std::chrono::milliseconds timeout) {
  Deadline deadline = steady_now() + timeout;
  std::size_t piece_begin = sent_;
  for (send(); !output_.empty(); send()) {
    if (sent_ - piece_begin >= piece_bytes) {
      piece_begin = sent_;
      deadline = steady_now() + timeout;
    }
    if (is_closed_ || steady_now() >= deadline) co_return false;
    co_await next_event(deadline);
  }
  co_return true;
}

bool Connection::try_flush() {
  send();
  return output_.empty();
}

Task<> Connection::finish(Deadline deadline) {
  output_.clear();
  end_output();
  for (bool has_more = true; has_more;) {
    input_.clear();
    has_more = co_await read(deadline);
  }
  co_return {};
}

}  // namespace rejoin::node
