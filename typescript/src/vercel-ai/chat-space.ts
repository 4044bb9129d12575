import type { CallOptions } from "../http/transport.js";
import { OffloadingSpace } from "../offloading.js";
import type { Requests, Responses } from "../protocol.js";
import type { SpaceCommand } from "../space.js";

/** How long a chat waits for writes to reach its node, before it continues without them. */
export const lagMsMax = 2000;

/**
 * The space as chats use it. A node that dies during an answer usually takes the last chunks with it, so a call must
 * not insist on its causal tokens. The missing writes merge if they ever arrive.
 */
export class ChatSpace extends OffloadingSpace {
  override call<C extends SpaceCommand>(
    command: C,
    fields: Omit<Requests[C], "space">,
    options?: CallOptions,
  ): Promise<Responses[C]> {
    const { wait, if: conditions } = fields as Partial<Requests["apply"]>;
    // The same timeout limits the wait for the disk, so a durable write keeps the client's.
    const timeout = (command === "read" || wait?.durable === false) && { timeout_ms: lagMsMax };
    // Without `local`, a write fetches escrow rights. Only a condition would make it wait for the space's owner.
    const exclusivity = command === "apply" && !conditions && { exclusive: undefined };
    return super.call(command, { ...fields, ...timeout, ...exclusivity }, { ...options, dropsTokens: true });
  }
}
