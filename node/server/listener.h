// A listening socket, and a thread for each connection to it: what every door stands on.
#pragma once

#include <poll.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <list>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>

#include "doors/unix_socket.h"
#include "rejoin/crdt/result.h"

namespace rejoin::node {

// One connection, as the thread that serves it has it.
class Visit {
 public:
  using Time = std::chrono::steady_clock;
  static constexpr Time::time_point never = Time::time_point::max();

  Visit(Descriptor socket, int stop_event) : socket_(std::move(socket)), stop_event_(stop_event) {}
  int socket() const { return socket_.get(); }

  // Only one that is idle is sent away to make room.
  void begin_work() { idle_since_.store(never); }
  void end_work() { idle_since_.store(Time::now()); }

  // Stop is requested on the accepting thread: when the client has finished sending, and when it
  // can no longer receive. Over TCP, a close is indistinguishable from the former until we write.
  std::stop_token input_ended() const { return input_ended_.get_token(); }
  std::stop_token closed() const { return closed_.get_token(); }

  enum class Woken { socket, other, deadline, stop };
  // Until the socket is ready for `events` of poll(), or `other` can be read.
  Woken wait(Time::time_point deadline, short events = POLLIN, int other = -1) const;

 private:
  friend class Listener;
  Descriptor socket_;
  int stop_event_;
  std::stop_source input_ended_, closed_;
  std::thread thread_;
  std::atomic<Time::time_point> idle_since_{Time::now()};
  std::atomic<bool> ended_{false};
  bool sent_away_ = false;  // of the accepting thread
};

// There is room for one more while anybody is idle: who has been so longest makes it.
class Listener {
 public:
  struct Door {
    std::size_t connections_max;
    std::string when_full;  // said to one for whom there is no room
    std::function<void(Visit&)> serve;
  };
  static Result<std::unique_ptr<Listener>> open(Descriptor socket, Door door);
  // Ends all connections. Requests that wait must have been ended before.
  ~Listener();
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

 private:
  Listener(Descriptor socket, Descriptor stop_event, Descriptor hangups, Door door);
  void accept_all();
  void begin(Descriptor socket);
  void report_hangups();
  bool make_room();
  void join_ended(bool all);

  Descriptor socket_;
  Descriptor stop_event_;  // readable once the listener ends
  Descriptor hangups_;     // an epoll instance with the sockets of all visits
  Door door_;
  std::list<Visit> visits_;  // of the accepting thread, and of the destructor after it
  std::thread thread_;
};

}  // namespace rejoin::node
