#include "attachments/responder.h"

#include <algorithm>
#include <utility>

#include "attachments/download.h"

namespace rejoin::node::attachments {
namespace {

constexpr std::size_t jobs_per_peer_max = 256;
constexpr std::size_t chunks_per_turn_max = 8;
constexpr Micros poll_pause_min = std::chrono::milliseconds(1);
constexpr Micros poll_pause_max = std::chrono::milliseconds(50);

}  // namespace

AttachmentQueue Responder::queue_of(const std::string& peer) {
  AttachmentQueue queue = AttachmentQueue::closed;
  (void)host_.with_core([&](Core& core, Now now) { queue = core.attachment_queue(peer, now); });
  return queue;
}

void Responder::request(const std::string& peer, Holdings& holdings, const Reference& reference,
                        const Message& message) {
  Link& link = links_[peer];
  auto job = std::ranges::find_if(link.jobs, [&](const Job& other) {
    return other.holdings == &holdings && other.reference == reference;
  });
  const bool has_job = job != link.jobs.end();
  const auto may_be_queued = [&] {
    return std::ranges::count(link.sent, reference) > 0 && queue_of(peer) != AttachmentQueue::empty;
  };
  const bool is_under_way = message.kind == Message::Kind::retry && (has_job || may_be_queued());
  if (is_under_way || (!has_job && link.jobs.size() >= jobs_per_peer_max)) {
    return holdings.send(peer, reference, {{}, {}, Message::Kind::busy});
  }
  if (!has_job) job = link.jobs.insert(job, Job{&holdings, reference});
  for (std::uint32_t bit = 0; bit < Download::window; ++bit) {
    const std::uint64_t index = std::uint64_t{message.index} + bit;
    const bool is_wanted = (message.wanted >> bit & 1U) != 0 && index < chunk_count(reference);
    if (is_wanted && job->chunks.size() < std::size_t{2} * Download::window) {
      job->chunks.insert(static_cast<std::uint32_t>(index));
    }
  }
  if (job->chunks.empty()) link.jobs.erase(job);
  due_ = pause_ = Micros{0};
}

void Responder::forget(const Holdings& holdings) {
  for (auto& [peer, link] : links_) {
    std::erase_if(link.jobs, [&](const Job& job) { return job.holdings == &holdings; });
  }
}

bool Responder::is_serving(const Holdings& holdings) const {
  return std::ranges::any_of(links_, [&](const auto& link) {
    return std::ranges::count(link.second.jobs, &holdings, &Job::holdings) > 0;
  });
}

std::vector<std::string> Responder::tick() {
  if (deadline() > host_.now()) return {};
  bool has_sent = false;
  for (auto at = links_.begin(); at != links_.end();) {
    auto& [peer, link] = *at;
    AttachmentQueue queue = queue_of(peer);
    for (std::size_t i = 0; i < chunks_per_turn_max && !link.jobs.empty(); ++i) {
      if (queue == AttachmentQueue::closed || queue == AttachmentQueue::full) break;
      send_next(peer, link);
      has_sent = true;
      queue = queue_of(peer);
    }
    const bool is_over =
        queue == AttachmentQueue::closed || (queue == AttachmentQueue::empty && link.jobs.empty());
    at = is_over ? links_.erase(at) : std::next(at);
  }
  pause_ = has_sent ? poll_pause_min : std::clamp(2 * pause_, poll_pause_min, poll_pause_max);
  due_ = host_.now() + pause_;
  return std::exchange(damaged_, {});
}

void Responder::send_next(const std::string& peer, Link& link) {
  Job job = std::move(link.jobs.front());
  link.jobs.pop_front();
  Holdings& holdings = *job.holdings;
  const std::uint32_t index = job.chunks.extract(job.chunks.begin()).value();
  Result<std::string> record = read_record(holdings.files(), job.reference, index);
  if (!record) {
    if (is_damage(record.error())) {
      holdings.note_damage(job.reference, record.error());
      damaged_.push_back(holdings.space());
    }
    return holdings.send(peer, job.reference, {{}, {}, Message::Kind::missing});
  }
  holdings.use(job.reference);
  holdings.send(peer, job.reference,
                {{}, {}, Message::Kind::chunk, index, 0, 0, *std::move(record)});
  link.sent.push_back(job.reference);
  if (link.sent.size() > Download::window) link.sent.pop_front();
  if (!job.chunks.empty()) link.jobs.push_back(std::move(job));
}

}  // namespace rejoin::node::attachments
