#include "server/commands/attachment_reading.h"

#include <algorithm>

namespace rejoin::node {

Task<bool> pause_before_retry(const ClientSession& session, Deadline began, Deadline deadline) {
  using std::chrono::milliseconds;
  const Deadline now = steady_now();
  if (now >= deadline) co_return false;
  const auto pause =
      std::clamp<Deadline::duration>((now - began) / 8, milliseconds(2), milliseconds(200));
  co_await session.sleep_until(std::min(deadline, now + pause));
  co_return !session.is_abandoned();
}

Task<std::string> read_attachment(const ClientSession& session, Attachments attachments,
                                  AttachmentReference reference, std::uint64_t offset,
                                  std::size_t bytes, Deadline deadline) {
  const auto attempt = [&] { return attachments.read(reference, offset, bytes, {}); };
  for (const Deadline began = steady_now();;) {
    Result<std::string> content = co_await session.connection.on_pool(attempt);
    if (content) co_return *std::move(content);
    const ErrorCode code = content.error().code;
    bool goes_on =
        code == ErrorCode::timeout || code == ErrorCode::corrupt || code == ErrorCode::expired;
    if (goes_on) goes_on = co_await pause_before_retry(session, began, deadline);
    if (!goes_on) throw RequestError(content.error());
  }
}

}  // namespace rejoin::node
