import type { Requests } from "./protocol.js";

/** The base class of all errors. `code` is the node's error code, or one of the client's. */
export class RejoinError extends Error {
  override name = "RejoinError";
  /** The node's response, if it sent one. It has a `dot` if a write was committed. */
  response: Record<string, unknown> = {};

  constructor(
    readonly code: string,
    message: string,
    /** The path, field or URL that the error concerns. */
    readonly where: string = "",
    options?: ErrorOptions,
  ) {
    super(where ? `${message} (${where})` : message, options);
  }
}

/** The access token is missing, unknown or expired. */
export class Unauthorized extends RejoinError {
  override name = "Unauthorized";
}

/** The token's access rule, or the node's `hosts` or `origins`, deny the request. */
export class Forbidden extends RejoinError {
  override name = "Forbidden";
}

export class NotFound extends RejoinError {
  override name = "NotFound";
}

/** A condition was false, and nothing was written. */
export class Conflict extends RejoinError {
  override name = "Conflict";
}

/** A budget or bounded counter has the amount, but its holders are unreachable. The code is `out_of_range`. */
export class OutOfReach extends RejoinError {
  override name = "OutOfReach";
}

/** A wait timed out. If `response.dot` is set, the write is committed and must not be repeated. */
export class Timeout extends RejoinError {
  override name = "Timeout";
}

/** No node caught up with what this client has read or written. The request did not run. */
export class CausalTimeout extends Timeout {
  override name = "CausalTimeout";
}

/** No node served the request, and nothing was written. */
export class Unavailable extends RejoinError {
  override name = "Unavailable";
}

/** A watch or feed could not reconnect. */
export class ConnectionLost extends RejoinError {
  override name = "ConnectionLost";
}

/** A write is applied once or not at all, and no reachable node knows which. See `Client.repeat`. */
export class OutcomeUnknown extends RejoinError {
  override name = "OutcomeUnknown";
  /** The write, if it was an `apply`, the node process that may have run it, and the key of its view. */
  write?: { fields: Requests["apply"]; node: string | undefined; scope?: string };
}

const classes: Record<string, typeof RejoinError> = {
  unauthorized: Unauthorized,
  forbidden: Forbidden,
  not_found: NotFound,
  conflict: Conflict,
  timeout: Timeout,
};

export interface ErrorResponse {
  [field: string]: unknown;
  error: { code: string; message: string; where?: string; retryable?: boolean };
}

export function errorOf(response: ErrorResponse): RejoinError {
  const { code, message, where, retryable } = response.error;
  const kind = code === "out_of_range" && retryable ? OutOfReach : (classes[code] ?? RejoinError);
  const advice = response.dot ? "; the write is committed, so do not repeat it" : "";
  const error = response.behind
    ? new CausalTimeout("causal_timeout", message, where)
    : new kind(code, message + advice, where);
  error.response = response;
  return error;
}

export function invalid(message: string, where?: string): RejoinError {
  return new RejoinError("invalid_argument", message, where);
}

export function hasCode(error: unknown, ...codes: string[]): error is RejoinError {
  return error instanceof RejoinError && codes.includes(error.code);
}

/** Returns a duration in milliseconds, or throws if it is not a number of at least `least`. */
export function checkedMs(value: number, name: string, least = 0): number {
  if (typeof value === "number" && value >= least) return Math.ceil(value);
  throw invalid(`expected a number of milliseconds, ${least} or more`, name);
}
