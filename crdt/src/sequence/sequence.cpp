#include "sequence/sequence.h"

#include "sequence/sequence_forget.h"

namespace rejoin {

bool SequenceContext::less(ElementId a, ElementId b) const {
  return a.replica == b.replica ? a.sequence < b.sequence
                                : writers[a.replica].id < writers[b.replica].id;
}

StateHash SequenceContext::hold_hash(ElementId holder, ElementId element,
                                     std::uint64_t stamp) const {
  return product(name_of(*this, holder) ^ 0x94D049BB133111EBull,
                 name_of(*this, element) +
                     multiply_fold(stamp ^ 0x9FB21C651E98DF25ull, 0xA24BAED4963EE407ull));
}

template class RunFinder<std::vector<Value>>;
template class RunTree<std::vector<Value>>;
template class RunFinder<std::string>;
template class RunTree<std::string>;
template class Sequenced<std::vector<Value>>;
template class Sequenced<std::string>;

}  // namespace rejoin
