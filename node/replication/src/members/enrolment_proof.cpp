#include "members/enrolment_proof.h"

#include "common/field_codec.h"
#include "rejoin/crdt/chain.h"

namespace rejoin::node {

std::string EnrolmentProof::issue(const CoreOptions& hub) {
  std::string statement;
  FieldWriter{statement}(device, enrolment);
  std::string code = hub.authenticate(statement);
  std::string bytes;
  FieldWriter{bytes}(statement, code);
  return bytes;
}

std::optional<EnrolmentProof> EnrolmentProof::verify(const CoreOptions& hub,
                                                     std::string_view bytes) {
  std::string statement, code;
  FieldReader{bytes}(statement, code);
  // The time of this comparison reveals nothing about the correct code.
  if (sha256(code) != sha256(hub.authenticate(statement))) return std::nullopt;
  EnrolmentProof proof;
  FieldReader reader(statement);
  reader(proof.device, proof.enrolment);
  return reader.ok() ? std::optional(proof) : std::nullopt;
}

}  // namespace rejoin::node
