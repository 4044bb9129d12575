#include "server/state/slow_jobs.h"

#include <algorithm>
#include <utility>

namespace rejoin::node {

// A job, for as long as its request waits for it.
class SlowJobs::Queued {
 public:
  Queued(SlowJobs& jobs, Job job) : jobs_(jobs), job_(std::make_shared<Job>(std::move(job))) {
    const std::lock_guard guard(jobs_.mutex_);
    jobs_.queue_.push_back(job_);
    if (!jobs_.thread_.joinable() && !jobs_.ends_) {
      jobs_.thread_ = Thread([&jobs] { jobs.work_through_queue(); });
    }
    jobs_.wanted_.notify_one();
  }
  ~Queued() {
    const std::lock_guard guard(jobs_.mutex_);
    job_->waiting = nullptr;
    jobs_.queue_.remove(job_);
  }
  Queued(const Queued&) = delete;
  Queued& operator=(const Queued&) = delete;

  // A job that has begun keeps to its deadline by itself.
  std::optional<Status> outcome() const {
    const std::lock_guard guard(jobs_.mutex_);
    if (job_->has_begun || steady_now() < job_->deadline) return job_->outcome;
    jobs_.queue_.remove(job_);
    return make_error(ErrorCode::timeout,
                      "another drop, repair or removal is still running; nothing was done");
  }

 private:
  SlowJobs& jobs_;
  const std::shared_ptr<Job> job_;
};

Task<Status> SlowJobs::run(Connection& connection, std::function<bool()> is_abandoned,
                           Deadline deadline, Work work) {
  constexpr std::chrono::milliseconds time_to_begin{100};
  const Deadline until = std::max(deadline, steady_now() + time_to_begin);
  const Queued job(*this, {std::move(work), until, &connection});
  while (!is_abandoned()) {
    if (std::optional<Status> outcome = job.outcome()) co_return *std::move(outcome);
    co_await connection.next_event(std::max(until, steady_now() + time_to_begin));
  }
  co_return make_error(ErrorCode::timeout, "the client has stopped waiting");
}

void SlowJobs::end() {
  {
    const std::lock_guard guard(mutex_);
    ends_ = true;
    wanted_.notify_one();
  }
  if (thread_.joinable()) thread_.join();
}

void SlowJobs::work_through_queue() {
  using std::chrono::milliseconds;
  std::unique_lock guard(mutex_);
  for (;;) {
    wanted_.wait(guard, [&] { return ends_ || !queue_.empty(); });
    if (ends_) return;
    const std::shared_ptr<Job> job = std::move(queue_.front());
    queue_.pop_front();
    job->has_begun = true;
    guard.unlock();
    Status outcome = job->work(
        std::max(milliseconds(0), std::chrono::ceil<milliseconds>(job->deadline - steady_now())));
    guard.lock();
    job->outcome = std::move(outcome);
    if (job->waiting != nullptr) job->waiting->wake();
  }
}

}  // namespace rejoin::node
