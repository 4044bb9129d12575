// The sections of a report: a question each, answered in words and in tables.
#pragma once

#include "plan/study.h"

namespace rejoin::simulation {

// delay_questions.cpp
Section ask_delays(const Study& study);
Section ask_providers(const Study& study);
// Adds the rows from which the page draws a curve.
void add_curve(Sheet& sheet, const std::string& name, const Histogram& times);
Sheet sheet_of_curves(const std::string& key, const std::string& title);
// What the link is like, and so why writes take as long as they do.
std::string provider_text(const Study& study, const std::string& provider);

// cost_questions.cpp
Section ask_bytes(const Study& study);
Section ask_footprints(const Study& study);

// fault_questions.cpp
Section ask_cuts(const Study& study);
Section ask_losses(const Study& study);
Section ask_clocks(const Study& study);

}  // namespace rejoin::simulation
