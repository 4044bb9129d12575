#include "attachments/walks.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "attachments/content.h"
#include "rejoin/crdt/types/map_walk.h"

namespace rejoin::node::attachments {

Result<std::optional<Reference>> CatalogWalk::next(const Holdings& holdings) {
  const std::size_t page_size = std::min(entries_per_step, holdings.limits().working_set);
  while (page_.empty() && from_) {
    std::vector<Child> children;
    const std::string& from = *from_;
    REJOIN_TRY(holdings.read([&](const Document& document) {
      children = children_from(document.root().map(attachments_map), "", from, page_size);
    }));
    from_ = children.size() < page_size ? std::nullopt : std::optional(children.back().name + '\0');
    for (const Child& child : children) {
      if (const auto reference = parse_file_name(child.name)) page_.push_back(*reference);
    }
  }
  if (page_.empty()) return std::optional<Reference>();
  const Reference reference = page_.front();
  page_.pop_front();
  return std::optional(reference);
}

Result<std::optional<Reference>> CopyWalk::next(const Holdings& holdings) {
  if (!listing_) listing_ = holdings.files().list();
  while (true) {
    const Result<std::string> file = listing_->next();
    if (!file) {
      listing_.reset();
      return file.error();
    }
    if (file->empty()) return std::optional<Reference>();
    std::string_view name = *file;
    const bool is_partial = name.ends_with(partial_suffix);
    if (is_partial) name.remove_suffix(partial_suffix.size());
    const std::optional<Reference> reference = parse_file_name(name);
    // A crash can leave both files of one copy.
    if (!reference || (is_partial && holdings.has(*reference))) continue;
    copy_ = is_partial ? Holdings::Copy::partial : Holdings::Copy::complete;
    return reference;
  }
}

}  // namespace rejoin::node::attachments
