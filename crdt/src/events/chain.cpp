#include "rejoin/crdt/chain.h"

#include <openssl/evp.h>

#include <memory>

#include "cells/effect.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/hex.h"

namespace rejoin {
namespace {

class Sha256 {
 public:
  Sha256() : context_(EVP_MD_CTX_new()), kind_(EVP_MD_fetch(nullptr, "SHA256", nullptr)) {
    REJOIN_ASSERT(context_ && kind_);
  }
  void begin() { REJOIN_ASSERT(EVP_DigestInit_ex2(context_.get(), kind_.get(), nullptr) == 1); }
  void add(std::string_view bytes) {
    REJOIN_ASSERT(EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1);
  }
  Digest end() {
    Digest digest;
    REJOIN_ASSERT(EVP_DigestFinal_ex(context_.get(), digest.bytes.data(), nullptr) == 1);
    return digest;
  }
  Digest of(std::string_view bytes) {
    begin();
    add(bytes);
    return end();
  }

 private:
  struct Free {
    void operator()(EVP_MD_CTX* context) const { EVP_MD_CTX_free(context); }
    void operator()(EVP_MD* kind) const { EVP_MD_free(kind); }
  };
  std::unique_ptr<EVP_MD_CTX, Free> context_;
  std::unique_ptr<EVP_MD, Free> kind_;
};

// Looking a hash function up costs more than a short hash.
Sha256& hasher() {
  static thread_local Sha256 kept;
  return kept;
}

}  // namespace

std::string Digest::to_string() const { return to_hex(bytes); }

Result<Digest> Digest::parse(std::string_view hex) {
  Digest digest;
  if (!from_hex(hex, digest.bytes)) {
    return make_error(
        ErrorCode::malformed,
        "'" + std::string(hex) + "' is not a SHA-256 hash: expected 64 " + "hexadecimal digits");
  }
  return digest;
}

Digest sha256(std::string_view bytes) { return hasher().of(bytes); }

Digest digest_of(const Event& event) {
  std::string parts;
  EventEffects effects(event);
  const std::string_view head = effects.head();
  const std::size_t note = effects.note_position();
  const bool redacted = event.is_redacted();
  constexpr char format = event_format;
  Sha256& hash = hasher();
  hash.begin();
  hash.add({&format, 1});
  hash.add(head.substr(1, note - 1));
  hash.add(head.substr(note + (redacted ? sizeof(Digest) : event.note().size())));
  parts += hash.end().view();
  parts += redacted ? head.substr(note, sizeof(Digest)) : hash.of(event.note()).view();
  Effect effect;
  while (effects.next(effect)) {
    const bool destroyed = effect.kind == EffectKind::destroyed;
    parts += destroyed ? effect.digest : hash.of(effects.bytes()).view();
  }
  return hash.of(parts);
}

Digest next_link(const Digest& previous, const Digest& event) {
  Sha256& hash = hasher();
  hash.begin();
  hash.add(previous.view());
  hash.add(event.view());
  return hash.end();
}

}  // namespace rejoin
