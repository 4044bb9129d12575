#include "json/arrays.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "json/values.h"

namespace rejoin {
namespace {

using nlohmann::json;

bool is_plain_object(const json& element) { return element.is_object() && !is_scalar(element); }

// Between two elements that stay, pairs the removed objects with the inserted ones, in order.
void find_updates(const json& current, const json& wanted, ArrayEdit& edit) {
  std::size_t next = 0;
  std::vector<std::size_t> inserted;
  for (std::size_t j = 0; j <= edit.origins.size(); ++j) {
    const ElementOrigin origin =
        j < edit.origins.size() ? edit.origins[j] : ElementOrigin{edit.is_kept.size(), true};
    if (origin.element == ElementOrigin::none) inserted.push_back(j);
    if (!origin.stays) continue;
    std::vector<std::size_t> removed;
    for (; next < origin.element; ++next) {
      if (!edit.is_kept[next]) removed.push_back(next);
    }
    for (std::size_t k = 0; k < std::min(removed.size(), inserted.size()); ++k) {
      if (!is_update_of(current[edit.front + removed[k]], wanted[edit.front + inserted[k]],
                        removed.size() == inserted.size())) {
        continue;
      }
      edit.origins[inserted[k]] = {removed[k], true};
      edit.is_kept[removed[k]] = true;
      edit.updated.push_back(inserted[k]);
    }
    inserted.clear();
  }
}

}  // namespace

bool ArrayEdit::inserts() const {
  return std::ranges::count(origins, ElementOrigin::none, &ElementOrigin::element) > 0;
}

bool ArrayEdit::removes() const { return std::ranges::count(is_kept, false) > 0; }

bool ArrayEdit::moves() const {
  return std::ranges::any_of(origins, [](const ElementOrigin& origin) {
    return origin.element != ElementOrigin::none && !origin.stays;
  });
}

bool is_update_of(const json& before, const json& after, bool is_alone) {
  if (!is_plain_object(before) || !is_plain_object(after)) return false;
  if (before.contains("id") && after.contains("id")) return is_same(before["id"], after["id"]);
  if (is_alone) return true;
  for (const auto& [name, value] : before.items()) {
    if (after.contains(name) && is_same(value, after[name])) return true;
  }
  return false;
}

bool has_objects(const json& array) { return std::ranges::any_of(array, is_plain_object); }

ArrayEdit plan_edit(const json& current, const json& wanted) {
  ArrayEdit edit;
  std::size_t& front = edit.front;
  const std::size_t shorter = std::min(current.size(), wanted.size());
  while (front < shorter && is_same(current[front], wanted[front])) ++front;
  std::size_t back = 0;
  while (back < shorter - front &&
         is_same(current[current.size() - 1 - back], wanted[wanted.size() - 1 - back])) {
    ++back;
  }
  ValueNumbering number;
  std::vector<std::size_t> here;
  std::vector<std::size_t> to_be;
  for (std::size_t i = front; i < current.size() - back; ++i) here.push_back(number(current[i]));
  for (std::size_t j = front; j < wanted.size() - back; ++j) to_be.push_back(number(wanted[j]));
  edit.origins = origins_of(to_be, here);
  edit.is_kept.resize(here.size());
  for (const ElementOrigin& origin : edit.origins) {
    if (origin.element != ElementOrigin::none) edit.is_kept[origin.element] = true;
  }
  if (!here.empty() && !to_be.empty()) find_updates(current, wanted, edit);
  return edit;
}

}  // namespace rejoin
