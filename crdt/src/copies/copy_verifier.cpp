#include "host/copy_verifier.h"

#include <algorithm>
#include <string>
#include <utility>

#include "copies/cell_hasher.h"
#include "index/index_cells.h"

namespace rejoin {

class CopyVerifier::Impl {
 public:
  Impl(std::string header, std::shared_ptr<CellSource> cells)
      : header_(std::move(header)), cells_(std::move(cells)) {}

  bool advance(std::size_t bytes) {
    const auto add = [&](const std::string&, const StateHash& hash) { sum_ += hash; };
    if (!hasher_.advance(header_, bytes, add)) return false;
    const std::optional<std::string> root = read_cell(*cells_, summary_key({}));
    if (!root || RootSummary::decode(*root).state != sum_) {
      throw LoadError(
          make_error(ErrorCode::malformed, "copy: its cells do not match its state hash"));
    }
    return true;
  }

 private:
  const std::string header_;
  const std::shared_ptr<CellSource> cells_;
  CellHasher hasher_{cells_};
  StateHash sum_;
};

CopyVerifier::CopyVerifier(std::string header, std::shared_ptr<CellSource> cells)
    : impl_(std::make_unique<Impl>(std::move(header), std::move(cells))) {}

CopyVerifier::~CopyVerifier() = default;

Result<bool> CopyVerifier::advance(std::size_t bytes) {
  bool is_done = false;
  REJOIN_TRY(catch_load_error([&] { is_done = impl_->advance(std::max<std::size_t>(bytes, 1)); }));
  return is_done;
}

}  // namespace rejoin
