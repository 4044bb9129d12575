// What a device may learn from the messages that it gets.
#pragma once

#include <set>
#include <string>

#include "hosts/host.h"
#include "scenario/fleet_layout.h"
#include "wire/message.h"

namespace rejoin::simulation {

// Describes what the message discloses beyond the receiver's permissions; empty if nothing.
// `guesses` are names of spaces that the receiver has asked about; it may hear that they are
// absent.
std::string disclosure(const FleetLayout& layout, const Host& sender, const Host& device,
                       const transport::Body& body, const std::set<std::string>& guesses);

}  // namespace rejoin::simulation
