// The public interface of search, on top of the indexer.
#pragma once

#include "rejoin/node/search.h"
#include "search/indexer.h"

namespace rejoin::node::search {

class Service final : public Search {
 public:
  Service(const std::string& directory, std::uint64_t memory_max)
      : indexer_(directory, memory_max) {}

  Indexer& indexer() { return indexer_; }

  Result<Receipt> create_index(const std::string& space, const std::string& index,
                               const IndexDefinition& definition,
                               const CommitOptions& options) override;
  Result<Receipt> drop_index(const std::string& space, const std::string& index,
                             const CommitOptions& options) override;
  Result<std::vector<IndexStatus>> indexes(const std::string& space) override;
  Result<SearchPage> find(const std::string& space, const std::string& index,
                          const SearchQuery& query) override;
  Status wait_for_index(const std::string& space, const std::string& index,
                        std::chrono::milliseconds timeout, std::optional<TimePoint> until) override;

 private:
  Indexer::EntryPtr current_entry(const std::string& space, const std::string& index,
                                  std::chrono::milliseconds timeout, TimePoint until);

  Indexer indexer_;
};

}  // namespace rejoin::node::search
