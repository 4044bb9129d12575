#include "cluster/revocation_check.h"

#include "rejoin/crdt/types/flag.h"
#include "rejoin/crdt/types/map.h"

namespace rejoin::node {

namespace {
constexpr char restored_flag[] = "rejoin.restored";  // in devices_space; no device has this name
// In local_space: the store whose registry is known to be complete.
constexpr char registry_map[] = "registry";
constexpr char complete_in_name[] = "complete_in";
}  // namespace

RevocationCheck::RevocationCheck(Context& context, const Uses& uses)
    : Part(context),
      uses_(uses),
      must_set_flag_(restore_record() != nullptr && !options().devices.empty()) {
  uses_.index.may_lack_revocations = must_set_flag_;
}

// A backup contains local_space too, so the mark must differ after a restore.
Value RevocationCheck::store_mark() const {
  const Badge::Restore* restored = restore_record();
  if (restored == nullptr) return Value("");
  return Value(std::to_string(identity().store) + ' ' + std::to_string(restored->backup_millis));
}

bool RevocationCheck::is_complete() const {
  const Badge::Restore* restored = restore_record();
  return (restored != nullptr && restored->is_confirmed) ||
         uses_.catalog.local_value(registry_map, complete_in_name) == store_mark();
}

bool RevocationCheck::is_flagged() const {
  const OpenSpace* space = uses_.catalog.find(devices_space);
  return space != nullptr && space->replica.document().root().flag(restored_flag).get();
}

Status RevocationCheck::set_flag(bool is_on) {
  return uses_.driver.write(
      *uses_.catalog.find(devices_space), options().name,
      is_on ? "was restored" : "confirms a restore",
      [&](Transaction& transaction) { return transaction.root().flag(restored_flag).set(is_on); });
}

void RevocationCheck::read() {
  uses_.index.may_lack_revocations = (must_set_flag_ || is_flagged()) && !is_complete();
}

Status RevocationCheck::advance() {
  if (is_complete()) {
    must_set_flag_ = false;
    return is_flagged() ? set_flag(false) : Status();
  }
  if (must_set_flag_) {
    REJOIN_TRY(set_flag(true));
    must_set_flag_ = false;
  }
  // A hub that has started empty cannot confirm anything before it has a registry.
  const bool is_empty = restore_record() == nullptr && uses_.index.records.empty();
  return is_flagged() || is_empty ? Status() : confirm();
}

Status RevocationCheck::confirm() {
  return uses_.opener.set_local(registry_map, complete_in_name, store_mark());
}

}  // namespace rejoin::node
