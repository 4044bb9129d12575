export { Client, type ClientOptions, type PageRequest, connect, type OpenSettings } from "./client.js";
export type { Attachments, Content, ReadOptions, TransferOptions } from "./data/attachments.js";
export type { Appended, FollowOptions } from "./data/follow.js";
export { escape, namesOf, path } from "./data/paths.js";
export type { Receipt, Wait } from "./data/receipt.js";
export type { Change, Condition, FeedStep, Operation, Query, Ref, Version, WatchOptions } from "./data/ref.js";
export { embedding, type Index, type IndexDefinition, type SearchPage, type SearchQuery } from "./data/search.js";
export type * from "./data/types.js";
export {
  CausalTimeout,
  Conflict,
  ConnectionLost,
  Forbidden,
  NotFound,
  OutcomeUnknown,
  OutOfReach,
  RejoinError,
  Timeout,
  Unauthorized,
  Unavailable,
} from "./errors.js";
export type { StreamOptions, Subscription } from "./http/subscription.js";
export type { CallOptions } from "./http/transport.js";
export type { Scalar, Value } from "./json.js";
export type { Requests, Responses, Schemas } from "./protocol.js";
export type { Exclusivity, Space, SpaceOptions, Transaction, WriteOptions } from "./space.js";
export type { Storable } from "./storable.js";
