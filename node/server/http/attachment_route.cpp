#include "server/http/attachment_route.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "server/commands/attachment_reading.h"
#include "server/commands/authorization.h"
#include "server/commands/table.h"
#include "server/http/wording.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

constexpr std::size_t body_part_bytes = 256U << 10;

struct ByteRange {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;  // not after `begin` if the range cannot be satisfied
};

std::optional<std::uint64_t> range_number(std::string_view text) {
  std::uint64_t number = UINT64_MAX;  // stays so if the digits overflow
  const char* end = std::from_chars(text.data(), text.data() + text.size(), number).ptr;
  if (text.empty() || end != text.data() + text.size()) return std::nullopt;
  return std::min(number, attachment_bytes_max);
}

// RFC 9110, section 14. Several ranges, and invalid ones, are ignored.
std::optional<ByteRange> requested_range(std::string_view header, std::uint64_t size) {
  constexpr std::string_view unit = "bytes=";
  const std::size_t dash = header.find('-');
  if (dash == std::string_view::npos || dash < unit.size() || !starts_with_any_case(header, unit)) {
    return std::nullopt;
  }
  const std::string_view first_text = header.substr(unit.size(), dash - unit.size());
  const std::string_view last_text = header.substr(dash + 1);
  const std::optional<std::uint64_t> first = range_number(first_text);
  const std::optional<std::uint64_t> last = range_number(last_text);
  if (first_text.empty() && last && size > 0) return ByteRange{size - std::min(size, *last), size};
  if (first && last_text.empty()) return ByteRange{*first, size};
  if (first && last && *first <= *last) return ByteRange{*first, std::min(size, *last + 1)};
  return std::nullopt;
}

// A transfer has the access rules of a command, and a part of its fields.
class AttachmentTransfer {
 public:
  AttachmentTransfer(HttpExchange& exchange, ClientSession& session, std::string token)
      : exchange_(exchange),
        session_(session),
        token_(std::move(token)),
        is_upload_(exchange.method() == "POST"),
        command_(*find_command(is_upload_ ? "upload" : "download")),
        request_(request_of(command_, exchange.query(), "")) {}

  Response run() { return is_upload_ ? upload() : download(); }

 private:
  void check_access() {
    auto caller = session_.server.tokens().caller_of(token_);
    session_.objection =
        caller ? objection_to(**caller, command_, request_) : caller.error().message;
    if (session_.objection) refuse(ErrorCode::invalid_argument, session_.objection.value_or(""));
  }

  Task<Attachments> attachments_in(const Fields& fields) {
    check_access();
    co_await session_.require_filled(fields.text("space"));
    co_return Attachments(require(session_.server.node().space(fields.text("space"))));
  }

  Response upload() {
    static const Shape shape("space: text");
    const Fields fields(request_, shape, {"request"}, {"command"});
    const Attachments attachments = co_await attachments_in(fields);
    if (exchange_.content_length().value_or(0) > attachment_bytes_max) {
      refuse(ErrorCode::limit_exceeded, "an attachment may have at most 64 GiB");
    }
    if (exchange_.header("Content-Type").starts_with("multipart/form-data")) {
      refuse(ErrorCode::invalid_argument,
             "the body is a form; send the file itself, as with curl --data-binary @FILE");
    }
    if (const std::string coding = exchange_.header("Content-Encoding");
        !coding.empty() && !equals_any_case(coding, "identity")) {
      refuse(ErrorCode::invalid_argument, "Content-Encoding is not supported; omit the header");
    }
    Connection& connection = session_.connection;
    const auto create = [&] { return require(attachments.create()); };
    AttachmentWriter writer = co_await connection.on_pool(create);
    while (true) {
      const std::optional<std::string> part = co_await exchange_.read_body_part(body_part_bytes);
      if (!part) co_return json();
      check_access();
      const std::string_view bytes = *part;
      if (bytes.empty()) break;
      const auto write = [&] { return writer.write(bytes); };
      const Status written = co_await connection.on_pool(write);
      require(written);
    }
    const auto finish = [&] { return require(writer.finish()); };
    const AttachmentReference reference = co_await connection.on_pool(finish);
    co_return json::object({{"reference", reference.to_string()}});
  }

  Response download() {
    static const Shape shape("space: text, reference: attachment, " + declared::timeout);
    const Fields fields(request_, shape, {"request"}, {"command"});
    const Attachments attachments = co_await attachments_in(fields);
    const AttachmentReference reference =
        require(AttachmentReference::parse(fields.text("reference")));
    const std::chrono::milliseconds timeout(
        std::max<std::int64_t>(fields.integer("timeout_ms"), 0));
    if (timeout > default_timeout && !session_.connection.may_wait_long()) {
      refuse(ErrorCode::busy, "too many requests are waiting; use a timeout of at most 10 s");
    }
    const std::string etag = '"' + reference.sha256.to_string() + '"';
    const std::string if_range = exchange_.header("If-Range");
    const std::optional<ByteRange> part =
        if_range.empty() || if_range == etag
            ? requested_range(exchange_.header("Range"), reference.size)
            : std::nullopt;
    ByteRange left = part.value_or(ByteRange{0, reference.size});
    const std::string of_size = '/' + std::to_string(reference.size);
    if (part && left.begin >= left.end) {
      exchange_.add_header("Content-Range", "bytes *" + of_size);
      exchange_.refuse(416, "out_of_range", "the range begins beyond the end of the attachment");
      co_return json();
    }
    const auto read_next = [&] {
      const std::size_t bytes = std::min<std::uint64_t>(body_part_bytes, left.end - left.begin);
      return read_attachment(session_, attachments, reference, left.begin, bytes,
                             steady_now() + timeout);
    };
    std::string bytes = co_await read_next();

    add_download_headers(etag);
    if (part) {
      exchange_.add_header("Content-Range", "bytes " + std::to_string(left.begin) + '-' +
                                                std::to_string(left.end - 1) + of_size);
    }
    if (!exchange_.begin_answer(part ? 206 : 200, "application/octet-stream",
                                left.end - left.begin)) {
      co_return json();
    }
    try {
      while (true) {
        left.begin += bytes.size();
        session_.connection.output() += bytes;
        if (left.begin == left.end) co_return json();
        const bool is_sent = co_await exchange_.flush();
        if (!is_sent) break;
        check_access();
        bytes = co_await read_next();
      }
    } catch (const RequestError&) {
      session_.objection.reset();  // the short body tells the client
    }
    exchange_.close_afterwards();
    co_return json();
  }

  // A browser must never run the content.
  void add_download_headers(const std::string& etag) {
    exchange_.add_header("Content-Disposition", "attachment");
    exchange_.add_header("Content-Security-Policy", "default-src 'none'; sandbox");
    exchange_.add_header("Accept-Ranges", "bytes");
    exchange_.add_header("ETag", etag);
  }

  HttpExchange& exchange_;
  ClientSession& session_;
  const std::string token_;
  const bool is_upload_;
  const Command& command_;
  const json request_;
};

}  // namespace

Response serve_attachment(HttpExchange& exchange, ClientSession& session, std::string token) {
  json response;
  try {
    AttachmentTransfer transfer(exchange, session, std::move(token));
    co_return co_await transfer.run();
  } catch (const RequestError& refusal) {
    response["error"] = error_json(refusal.error);
  }
  if (session.objection) response["error"]["code"] = "forbidden";
  co_return response;
}

}  // namespace rejoin::node
