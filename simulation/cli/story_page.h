// A recorded run as one self-contained page: the story in words beside a space-time diagram.
#pragma once

#include <string>
#include <string_view>

#include "rejoin/simulation/story.h"

namespace rejoin::simulation::cli {

inline constexpr std::size_t drawn_messages_max = 30'000;

// A sentence with a blank before it. Empty if the page shows the whole run.
std::string note_on_drawn_part(const Recording& recording);

std::string story_page(const Scenario& scenario, const Recording& recording,
                       const RunResult& result);

// The page's contents without its data: story.html.
std::string_view story_html();

}  // namespace rejoin::simulation::cli
