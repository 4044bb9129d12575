// What a message says, to and from the structs of rejoin.capnp. How those become bytes:
// message.cpp.
#pragma once

#include <cstddef>
#include <string>
#include <utility>

#include "rejoin.capnp.h"
#include "rejoin/crdt/result.h"
#include "wire/message.h"

namespace rejoin::transport {

// The numbers of error codes are part of the protocol.
static_assert(static_cast<int>(ErrorCode::invalid_argument) == 0);
static_assert(static_cast<int>(ErrorCode::malformed) == 5);
static_assert(static_cast<int>(ErrorCode::unsupported_version) == 6);
constexpr ErrorCode last_code = ErrorCode::busy;
static_assert(static_cast<int>(last_code) == 13);

inline Error malformed(std::string what) {
  return make_error(ErrorCode::malformed, std::move(what));
}

// An upper bound of what a message takes, so that it becomes one segment: texts and data with their
// pointers, and for the structs more than any of them has.
std::size_t words_max(const Message& message);

void write_envelope(const Message& message, wire::Envelope::Builder envelope);

// Refuses what breaks a rule of message_rules.h, and other protocol versions.
Result<Message> read_envelope(wire::Envelope::Reader envelope);

}  // namespace rejoin::transport
