// Messages to and from Cap'n Proto. The frame: a message that is short is sent packed, one that is
// long flat, so that small talk is small and big transfers are neither copied once more nor able to
// unpack to a thousand times their size. The first byte tells: a flat message begins with the zero
// of its segment count, a packed one with the tag of a word that is not zero. Its last eight bytes
// are a checksum: a message in which a bit was flipped on the way may still parse, and what it says
// would be taken into the state.
#include "wire/message.h"

#include <capnp/message.h>
#include <capnp/serialize-packed.h>
#include <capnp/serialize.h>
#include <kj/io.h>

#include <algorithm>
#include <cstring>
#include <exception>

#include "envelope.h"
#include "message_rules.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/value.h"
#include "wire/shared_encoding.h"

namespace rejoin::transport {
namespace {

// What a packed message may unpack to, in words: 64 KiB.
constexpr std::size_t packed_words_max = 8192;
// Envelope, body, list, element: nothing lies deeper.
constexpr int nesting_max = 8;

// Reasons are often put together from what others sent: cut to size; of what is no text then, all
// but ASCII is replaced.
std::string plain_text(std::string_view text) {
  std::string plain(text.substr(0, reject_reason_bytes_max));
  const auto is_control = [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7F; };
  if (is_valid_utf8(plain) && std::ranges::none_of(plain, is_control)) return plain;
  for (char& c : plain) {
    if (is_control(c) || static_cast<unsigned char>(c) > 0x7F) c = '?';
  }
  return plain;
}

constexpr std::size_t checksum_bytes = 8;

// Most messages are short: they are put together on the stack, and allocate their bytes alone.
constexpr std::size_t scratch_words = 256;

// `write` puts so many words into a stream that packs them.
template <class Write>
std::string packed(std::size_t words, const Write& write) {
  // Packing costs at most a tag byte and a count byte a word, and a margin for the writer's buffer.
  const auto bytes_max = [](std::size_t count) { return count * 10 + 64; };
  kj::byte scratch[bytes_max(scratch_words)];
  kj::Array<kj::byte> heap;
  kj::ArrayPtr<kj::byte> room(scratch, sizeof scratch);
  if (words > scratch_words) room = heap = kj::heapArray<kj::byte>(bytes_max(words));
  kj::ArrayOutputStream out(room);
  write(out);
  const auto contents = out.getArray();
  std::string bytes;
  bytes.reserve(contents.size() + checksum_bytes);
  bytes.append(reinterpret_cast<const char*>(contents.begin()), contents.size());
  return bytes;
}

// The packed forms of whole words can be concatenated.
std::string packed(std::string_view words) {
  return packed(words.size() / sizeof(capnp::word), [&](kj::BufferedOutputStream& out) {
    capnp::_::PackedOutputStream(out).write(words.data(), words.size());
  });
}

std::string flat(kj::ArrayPtr<const capnp::word> segment) {
  const auto words = static_cast<std::uint32_t>(segment.size());
  const unsigned char header[8] = {0,
                                   0,
                                   0,
                                   0,
                                   static_cast<unsigned char>(words),
                                   static_cast<unsigned char>(words >> 8),
                                   static_cast<unsigned char>(words >> 16),
                                   static_cast<unsigned char>(words >> 24)};
  const auto contents = segment.asBytes();
  std::string bytes;
  bytes.reserve(sizeof header + contents.size() + checksum_bytes);
  bytes.append(reinterpret_cast<const char*>(header), sizeof header);
  bytes.append(reinterpret_cast<const char*>(contents.begin()), contents.size());
  return bytes;
}

// ---- Checksum ----

std::string checksum_of(std::string_view frame) {
  std::string bytes;
  Writer(bytes).fixed64(hash_bytes(frame).low);
  return bytes;
}

void append_checksum(std::string& frame) { frame += checksum_of(frame); }

// Both forms begin with the number of segments less one, in four bytes: as they are in a flat
// message, and in a packed one as the lower half of the first word's tag, a bit for each byte that
// is not zero. Besides keeping to the format, this keeps capnp's reader from having segments left
// to skip in its destructor, which would throw at what is cut short.
bool is_of_one_segment(std::string_view bytes) {
  if (bytes[0] != 0) return (static_cast<unsigned char>(bytes[0]) & 0x0F) == 0;
  return bytes.size() >= 4 && bytes.substr(0, 4) == std::string_view("\0\0\0\0", 4);
}

Result<Message> read_packed(std::string_view bytes) {
  kj::ArrayInputStream in(
      kj::arrayPtr(reinterpret_cast<const kj::byte*>(bytes.data()), bytes.size()));
  // The limit on traversal is also one on what the message unpacks to, checked before it is.
  const capnp::ReaderOptions options{.traversalLimitInWords = packed_words_max,
                                     .nestingLimit = nesting_max};
  capnp::word scratch[256];
  capnp::PackedMessageReader reader(in, options, kj::arrayPtr(scratch, std::size(scratch)));
  auto message = read_envelope(reader.getRoot<wire::Envelope>());
  if (message.ok() && in.tryGetReadBuffer().size() != 0) {
    return malformed("has trailing bytes");
  }
  return message;
}

Result<Message> read_flat(std::string_view bytes) {
  if (bytes.size() % sizeof(capnp::word) != 0)
    return malformed("is not a whole number of 8-byte words");
  std::vector<std::uint64_t> copy;
  const auto* words = reinterpret_cast<const capnp::word*>(bytes.data());
  const std::size_t count = bytes.size() / sizeof(capnp::word);
  if (reinterpret_cast<std::uintptr_t>(bytes.data()) % alignof(std::uint64_t) != 0) {
    copy.resize(count);
    std::memcpy(copy.data(), bytes.data(), bytes.size());
    words = reinterpret_cast<const capnp::word*>(copy.data());
  }
  // We read each part once: more than the message has is an overlap, made to cost us.
  const capnp::ReaderOptions options{.traversalLimitInWords = count, .nestingLimit = nesting_max};
  capnp::FlatArrayMessageReader reader(kj::arrayPtr(words, count), options);
  auto message = read_envelope(reader.getRoot<wire::Envelope>());
  if (message.ok() && reader.getEnd() != words + count) {
    return malformed("has trailing bytes");
  }
  return message;
}

// Returns `finish(builder, segment)`.
template <class Finish>
std::string build(const Message& message, std::uint16_t version, const Finish& finish) {
  REJOIN_ASSERT(broken_rule(message) == nullptr);
  const std::size_t bound = words_max(message);
  std::uint64_t scratch[scratch_words];
  std::vector<std::uint64_t> heap(bound > scratch_words ? bound : 0);
  if (heap.empty()) std::memset(scratch, 0, bound * sizeof(capnp::word));  // as capnp asks for
  capnp::MallocMessageBuilder builder(
      kj::arrayPtr(reinterpret_cast<capnp::word*>(heap.empty() ? scratch : heap.data()), bound),
      capnp::AllocationStrategy::FIXED_SIZE);
  auto envelope = builder.initRoot<wire::Envelope>();
  envelope.setProtocolVersion(version);
  write_envelope(message, envelope);
  const auto segments = builder.getSegmentsForOutput();
  REJOIN_ASSERT(segments.size() == 1);
  return finish(builder, segments[0]);
}

}  // namespace

SharedEncoding::SharedEncoding(const Message& message) {
  tail_ = build(message, protocol_version, [&](capnp::MessageBuilder&, auto segment) {
    // The schema can never move a field, and the receiver is the third word of the envelope.
    constexpr std::size_t head_words = 5;  // with the segment table and the root pointer
    const std::string whole = flat(segment);
    head_ = whole.substr(0, head_words * sizeof(capnp::word));
    is_packed_ = segment.size() + 1 <= packed_words_max;
    const std::string_view rest = std::string_view(whole).substr(head_.size());
    return is_packed_ ? packed(rest) : std::string(rest);
  });
}

std::string SharedEncoding::for_receiver(std::uint64_t receiver) const {
  std::string bytes = head_.substr(0, head_.size() - sizeof receiver);
  Writer(bytes).fixed64(receiver);
  if (is_packed_) bytes = packed(bytes);
  bytes.reserve(bytes.size() + tail_.size() + checksum_bytes);
  append_checksum(bytes += tail_);
  REJOIN_ASSERT(bytes.size() <= message_bytes_max);
  return bytes;
}

std::string encode(const Message& message, std::uint16_t version) {
  const auto* reject = std::get_if<Reject>(&message.body);
  if (reject && plain_text(reject->reason) != reject->reason) {
    Message plain = message;
    std::get<Reject>(plain.body).reason = plain_text(reject->reason);
    return encode(plain, version);
  }
  std::string bytes = build(message, version, [](capnp::MessageBuilder& builder, auto segment) {
    const std::size_t words = segment.size() + 1;
    if (words > packed_words_max) return flat(segment);
    return packed(words, [&](auto& out) { capnp::writePackedMessage(out, builder); });
  });
  append_checksum(bytes);
  REJOIN_ASSERT(bytes.size() <= message_bytes_max);
  return bytes;
}

Result<Message> decode(std::string_view bytes) {
  if (bytes.size() > checksum_bytes && bytes.size() <= message_bytes_max) {
    const std::string_view frame = bytes.substr(0, bytes.size() - checksum_bytes);
    if (bytes.substr(frame.size()) != checksum_of(frame)) {
      return malformed("a message of " + std::to_string(bytes.size()) +
                       " bytes has a checksum mismatch: it was corrupted in transit");
    }
    bytes = frame;
  }
  return decode_frame(bytes);
}

Result<Message> decode_frame(std::string_view bytes) {
  const auto error_with_size = [&](Error error) {
    if (error.code == ErrorCode::malformed) {
      error.message = "a message of " + std::to_string(bytes.size()) + " bytes " + error.message;
    }
    return error;
  };
  if (bytes.empty()) return malformed("a message is empty");
  if (bytes.size() > message_bytes_max) {
    return error_with_size(malformed("is longer than " + std::to_string(message_bytes_max)));
  }
  try {
    if (!is_of_one_segment(bytes)) return error_with_size(malformed("has more than one segment"));
    auto message = bytes[0] == 0 ? read_flat(bytes) : read_packed(bytes);
    if (!message) return error_with_size(std::move(message).error());
    return message;
  } catch (const kj::Exception& e) {
    return error_with_size(
        malformed(std::string("cannot be parsed: ") + e.getDescription().cStr()));
  } catch (const std::exception& e) {
    return error_with_size(malformed(std::string("cannot be decoded: ") + e.what()));
  }
}

}  // namespace rejoin::transport
