// The parts of the protocol, and which of them each one is given.
//
//   space/        open spaces, local commits, the log, the cache, replica ids
//   peers/        peer processes, their identities and clocks, and what they hold
//   membership/   the member list, liveness and neighbours
//   broadcast/    pushing and relaying new events
//   catch_up/     anti-entropy: finding what a peer lacks, and the cheapest way to send it
//   idle/         pauses on idle links
//   transfers/    states and deltas in chunks, and disk-to-disk copies
//   sending/      the durability barrier and flow control
//   garbage/      stability, garbage collection and expiry
//   time/         how far the wall clock can be trusted
//   fleet/        devices and their permissions, and leaves that are absent for long
#pragma once

#include "broadcast/broadcast.h"
#include "catch_up/catch_up.h"
#include "catch_up/comparisons.h"
#include "catch_up/exchange.h"
#include "catch_up/report_queue.h"
#include "catch_up/reports.h"
#include "changes.h"
#include "fleet/absences.h"
#include "fleet/devices.h"
#include "fleet/hub_progress.h"
#include "fleet/local_state.h"
#include "fleet/rebases.h"
#include "fleet/registry.h"
#include "fleet/uplink.h"
#include "garbage/census.h"
#include "garbage/collection.h"
#include "garbage/expiry.h"
#include "garbage/retirement.h"
#include "idle/idle_links.h"
#include "inbox.h"
#include "membership/departure.h"
#include "membership/interest.h"
#include "membership/membership.h"
#include "membership/neighbours.h"
#include "peers/holdings.h"
#include "peers/identities.h"
#include "peers/peer_clocks.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "peers/wall_clocks.h"
#include "scheduler.h"
#include "sending/sender.h"
#include "space/cache.h"
#include "space/commits.h"
#include "space/idle_memory.h"
#include "space/loads.h"
#include "space/log.h"
#include "space/own_ids.h"
#include "space/removals.h"
#include "space/room.h"
#include "space/spaces.h"
#include "space/succession.h"
#include "space/sync_window.h"
#include "time/timekeeper.h"
#include "timers.h"
#include "transfers/copies.h"
#include "transfers/transfers.h"

namespace rejoin::node {

struct Core::Impl {
  Impl(CoreOptions options, Now now);

  void set_time(Now now) { context.now = now; }
  Status open(StoredSpace& stored);
  Result<SpaceReplica*> find_open(const std::string& name) const;

  Context context;
  const Document removed_document{ReplicaId()};
  Timers timers{context};
  Changes changes{context,
                  {census, collection, exchange, expiry, membership, own_ids, peers, registry,
                   removals, retirement, succession}};
  Spaces spaces{context, {log, own_ids, succession}};
  Log log{context, {window}};
  SyncWindow window{context, {exchange, peers, reports}};
  Room room{context};
  Cache cache{context, {log, spaces}};
  Loads loads{context, {broadcast, cache, peers, rebases, spaces, visibility}};
  Removals removals{context,
                    {commits, log, membership, peers, rebases, sender, spaces, visibility}};
  IdleMemory idle_memory{context, {holdings, membership, peers, spaces, visibility}};
  OwnIds own_ids{context, {changes, log, retirement, spaces, succession, visibility}};
  Succession succession{
      context, {broadcast, commits, exchange, holdings, membership, own_ids, peers, spaces}};
  Peers peers{context,
              {broadcast, census, clocks, collection, devices, exchange, holdings, identities, idle,
               membership, neighbours, rebases, registry, retirement, sender, spaces, timekeeper,
               transfers, uplink}};
  Timekeeper timekeeper{context, {peers}};
  Identities identities{context, {commits, idle, own_ids, peers, sender, spaces}};
  WallClocks clocks{context, {holdings, identities, log, peers, spaces}};
  Holdings holdings{context, {peer_clocks}};
  Membership membership{context,
                        {absences, census, collection, commits, exchange, holdings, interest,
                         neighbours, own_ids, peers, retirement, sender, spaces, succession,
                         timekeeper}};
  Neighbours neighbours{context, {devices, exchange, interest, membership, peers, sender, uplink}};
  Departure departure{context, {holdings, membership, neighbours, peers, spaces, visibility}};
  Interest interest{context,
                    {devices, holdings, membership, neighbours, peers, sender, spaces, visibility}};
  Broadcast broadcast{context,
                      {changes,    clocks,     copies,     devices, exchange, holdings,  interest,
                       log,        membership, neighbours, own_ids, peers,    rebases,   reports,
                       retirement, room,       scheduler,  sender,  timers,   visibility}};
  Exchange exchange{context, {census,     changes, collection, copies,       devices,    holdings,
                              identities, idle,    interest,   log,          membership, neighbours,
                              own_ids,    peers,   rebases,    report_queue, reports,    room,
                              sender,     spaces,  visibility, window}};
  IdleLinks idle{context, {exchange, peers, rebases, visibility}};
  Reports reports{context,
                  {broadcast,  catch_up, changes, collection, devices,    exchange,     holdings,
                   identities, interest, own_ids, peers,      rebases,    report_queue, retirement,
                   room,       sender,   timers,  transfers,  visibility, window}};
  CatchUp catch_up{context,
                   {broadcast, comparisons, copies, holdings, peers, report_queue, sender,
                    transfers, visibility}};
  ReportQueue report_queue{context, {peers, reports, spaces, transfers, visibility}};
  Comparisons comparisons{context,
                          {exchange, holdings, interest, own_ids, peers, rebases, reports,
                           scheduler, sender, timers, transfers, visibility}};
  Transfers transfers{context, {broadcast, changes,    comparisons, copies,    devices, exchange,
                                holdings,  interest,   log,         own_ids,   peers,   rebases,
                                reports,   retirement, room,        scheduler, sender,
                                spaces,    timers,     visibility,  window}};
  Copies copies{
      context,
      {exchange, holdings, log, own_ids, peers, rebases, reports, sender, timers, transfers,
       visibility}};
  Census census{context,
                {collection, holdings, log, membership, peers, retirement, sender, spaces, timers,
                 visibility}};
  Collection collection{context,
                        {census, exchange, idle, log, membership, peers, reports, retirement,
                         spaces, timers, visibility}};
  Retirement retirement{context,
                        {broadcast, census, changes, collection, exchange, holdings, log,
                         membership, peer_clocks, peers, reports, spaces, timers}};
  Expiry expiry{
      context,
      {changes, commits, holdings, membership, peers, registry, spaces, timekeeper, visibility}};
  Sender sender{context, {devices, exchange, idle, inbox, log, peers, spaces, window}};
  Visibility visibility{context, {devices, holdings, membership, rebases, spaces}};
  Commits commits{context,
                  {broadcast, changes, clocks, collection, copies, expiry, log, membership, own_ids,
                   peers, rebases, retirement, scheduler, sender, visibility}};
  Inbox inbox{context,
              {broadcast, census, comparisons, copies, devices, exchange, identities, idle, loads,
               membership, neighbours, peers, removals, report_queue, reports, sender,
               transfers, visibility}};
  Scheduler scheduler{
      context, {broadcast,  census, clocks,     collection, copies, exchange,  expiry,     holdings,
                idle,       log,    membership, own_ids,    peers,  registry,  removals,   reports,
                retirement, sender, spaces,     succession, timers, transfers, visibility, window}};
  PeerClocks peer_clocks{context, {broadcast, collection, holdings, transfers}};

  LocalState local{context, {commits, spaces}};
  Registry registry{context,
                    {commits, devices, identities, membership, neighbours, peers, sender, spaces}};
  Absences absences{context, {commits, membership, peers, spaces}};
  Uplink uplink{context, {exchange, local, membership, neighbours, peers}};
  HubProgress hub_progress{context, {holdings, membership, neighbours, peers, reports}};
  Rebases rebases{context,
                  {broadcast, collection, commits, comparisons, holdings, hub_progress, local, log,
                   peers, reports, transfers, visibility, window}};
  // Last, so that the others still find a space's devices when they hear that it is closed.
  Devices devices{context,
                  {exchange, holdings, identities, idle, log, peers, registry, spaces, visibility}};
};

}  // namespace rejoin::node
