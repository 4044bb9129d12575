#include "fleet/forgeries.h"

#include <iterator>
#include <utility>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"

namespace rejoin::simulation {

namespace {

ReplicaId forged_id(Random& random) {
  const std::uint64_t high = random.next() | 1;
  return ReplicaId::from_words(high, random.next());
}

transport::Chunk as_transfer(const std::string& space, const Document& document, Random& random) {
  std::string bytes = document.whole().encoded();
  return {space, random.next() | 1, bytes.size(), 0, std::move(bytes)};
}

class Forger {
 public:
  Forger(const Host& target, const std::string& space, Random& random)
      : target_(target),
        space_(space),
        real_(target.document(space)),
        random_(random),
        copy_(forged_id(random)) {
    (void)copy_.join(real_.whole());
  }

  transport::Body write(transport::Message envelope) {
    if (!real_.self().is_nil() && random_.below(4) == 0) copy_.become(real_.self());
    Transaction transaction = copy_.begin({});
    if (random_.coin()) (void)transaction.root().clear();
    (void)transaction.root().reg("forged").set(Value("forged"));
    transport::Events events{space_, {transaction.commit()}};
    switch (random_.below(5)) {
      case 0:
        return as_transfer(space_, copy_, random_);
      case 1:
        return transport::History{space_, events.events};
      case 2: {
        envelope.body = events;
        std::string bytes = transport::encode(envelope);
        const std::uint64_t number = random_.between(1, 1u << 30);
        return transport::Piece{number, number, bytes.size(), 0, std::move(bytes)};
      }
      case 3:
        return transport::Copy{space_, transport::Copy::Kind::deletion};
      default:
        return events;
    }
  }

  transport::Body read() {
    switch (random_.below(4)) {
      case 0:
        return transport::Digests{{{space_, hash_bytes("clock"), hash_bytes("state")}}};
      case 1:
        return transport::WantHistory{space_, {{copy_.self(), 1, 1}}};
      case 2:
        return transport::Copy{space_, transport::Copy::Kind::request};
      default:
        return transport::ClockReport{space_, {}, {}, {}, true};
    }
  }

  transport::Body claim() {
    Clock clock = real_.clock();
    StateHash state = real_.hash();
    StateHash retired = real_.retired_hash();
    const ReplicaId writer = random_.below(5) == 0 ? real_.self() : ReplicaId();
    const std::uint64_t kind = random_.below(5);
    if (kind <= 1 && !real_.self().is_nil()) {  // writes that the target never made
      clock.set(real_.self(), real_.seen(real_.self()) + 1);
      if (kind == 0) return transport::Ack{space_, clock};
    } else if (kind == 2 && !real_.retired().empty()) {  // a retired id has written again
      const auto& [id, last] = *real_.retired().begin();
      copy_.restore(id);
      clock.set(id, last + 1);
      retired = copy_.retired_hash();
    } else if (kind == 3 && !clock.empty()) {  // an id is retired
      const auto skipped = static_cast<std::ptrdiff_t>(random_.below(clock.size()));
      copy_.retire(std::next(clock.begin(), skipped)->first);
      clock = copy_.clock();
      retired = copy_.retired_hash();
    } else {
      state = hash_bytes("divergent");
    }
    return transport::ClockReport{.space = space_,
                                  .applied = clock,
                                  .durable = clock,
                                  .state = state,
                                  .retired = retired,
                                  .writer = writer};
  }

  transport::Body membership() {
    const std::vector<node::MemberStatus> members = target_.core().members();
    if (!members.empty() && random_.coin()) {
      const std::string& member = members[random_.below(members.size())].name;
      return transport::Rumours{{{member, random_.between(0, 1u << 30), transport::Life::dead}}};
    }
    constexpr std::uint64_t day_millis = 86'400'000;
    const std::uint64_t store = target_.core().badge().value_or(node::Badge()).store;
    const node::Grant everything{{.write = {"*"}, .space_bytes_max = 1}};
    const transport::Introduction self{.store = random_.coin() ? store : 1,
                                       .cluster = 1,
                                       .settled = random_.coin(),
                                       .owns_ids = true,
                                       .copied = store,
                                       .clock = target_.local_now().wall_millis + day_millis,
                                       .terms = {true, 1, everything.encoded(), "sim://forged"}};
    return transport::Hello{1, 0, self, true};
  }

 private:
  const Host& target_;
  const std::string& space_;
  const Document& real_;
  Random& random_;
  Document copy_;
};

}  // namespace

transport::Body forge(const Host& target, const std::string& space,
                      const transport::Message& envelope, Random& random) {
  Forger forger(target, space, random);
  switch (random.below(7)) {
    case 0:
    case 1:
      return forger.write(envelope);
    case 2:
    case 3:
      return forger.read();
    case 4:
    case 5:
      return forger.claim();
    default:
      return forger.membership();
  }
}

transport::Body forge_large_write(const std::string& space, std::size_t bytes, Random& random) {
  Document document(forged_id(random));
  std::string value(bytes, '\0');
  for (char& byte : value) byte = static_cast<char>(random.below(256));
  Transaction transaction = document.begin({});
  (void)transaction.root().reg(document.self().short_name()).set(Value::bytes(value));
  const EventPtr event = transaction.commit();
  if (random.coin()) return transport::Events{space, {event}};
  return as_transfer(space, document, random);
}

}  // namespace rejoin::simulation
