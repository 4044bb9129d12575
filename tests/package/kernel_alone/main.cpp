#include <rejoin/api/transaction.h>
#include <rejoin/crdt/document.h>
#include <rejoin/crdt/json.h>

#include <iostream>
#include <nlohmann/json.hpp>

int main() {
  rejoin::Document document(rejoin::ReplicaId::from_words(1, 1));
  rejoin::HybridClock clock;
  rejoin::Transaction transaction = document.begin({clock.tick(1), "ada", ""});
  if (!transaction.root().counter("runs").add(1) || !transaction.commit()) return 1;
  std::cout << *rejoin::to_json(document) << '\n';
}
