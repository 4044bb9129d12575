// A hub's statement, authenticated by its own key, that it has enrolled a device. The device keeps
// it, so it survives the loss of the hub's store (docs/internals/fleets.md, "Enrolment").
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/core.h"
#include "members/device_record.h"

namespace rejoin::node {

struct EnrolmentProof {
  std::string device;
  device_record::Enrolment enrolment;

  // Both need CoreOptions::authenticate.
  std::string issue(const CoreOptions& hub);
  static std::optional<EnrolmentProof> verify(const CoreOptions& hub, std::string_view bytes);
};

}  // namespace rejoin::node
