// Sends each request about a single thread with that thread's own causal tokens.
import type { Receipt } from "../../data/receipt.js";
import type { Operation, Query } from "../../data/ref.js";
import type { Value } from "../../json.js";
import { OffloadingSpace } from "../../offloading.js";
import type { WriteOptions } from "../../space.js";
import { root } from "./layout.js";

const prefix = `${root}/map:`;

export class ByThread extends OffloadingSpace {
  override read(...queries: (string | Query)[]): Promise<(Value | undefined)[]> {
    const thread = threadOf(queries);
    return thread === undefined ? super.read(...queries) : this.scoped(thread).read(...queries);
  }

  override apply(operations: Operation[], options?: WriteOptions): Promise<Receipt> {
    const thread = threadOf(operations.map((each) => ("if" in each ? each.if[0]! : each)));
    return thread === undefined ? super.apply(operations, options) : this.scoped(thread).apply(operations, options);
  }
}

function threadOf(parts: (string | object)[]): string | undefined {
  const paths = parts.map((part) => (typeof part === "string" ? part : ((part as { path?: string }).path ?? "")));
  const steps = new Set(paths.filter((path) => path.startsWith(prefix)).map((path) => path.split("/", 3)[2]!));
  return steps.size === 1 ? decodeURIComponent([...steps][0]!.slice("map:".length)) : undefined;
}
