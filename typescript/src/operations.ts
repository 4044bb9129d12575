// Short forms of the operations that the adapters use.
import type { Condition, Operation } from "./data/ref.js";
import type { Scalar } from "./json.js";
import type { Space } from "./space.js";

const smallRequestBytes = 100_000; // a node accepts memory_max / 256, which is at least 156 kB

export function assign(path: string, value: Scalar): Operation {
  return { op: "set", path, value };
}

export function remove(path: string): Operation {
  return { op: "remove", path };
}

export function when(condition: Condition, ...ops: Operation[]): Operation {
  return { op: "when", if: [condition], ops };
}

export function unlessExists(path: string, ...ops: Operation[]): Operation {
  return when({ path, as: "type", exists: false }, ...ops);
}

/** Splits the paths or operations of a request so that any node accepts each batch. */
export function batches<T>(
  parts: Iterable<T>,
  bytesMax: number = smallRequestBytes,
  sizeOf = (part: T): number => JSON.stringify(part).length,
): T[][] {
  const all: T[][] = [];
  let total = Infinity;
  for (const part of parts) {
    const size = sizeOf(part);
    if (total + size > bytesMax) {
      all.push([]);
      total = 0;
    }
    all.at(-1)!.push(part);
    total += size;
  }
  return all;
}

/** Like `Space.read`, but in several requests if there are many paths. */
export async function readMany(space: Space, paths: string[]): Promise<unknown[]> {
  const found: unknown[][] = [];
  for (const batch of batches(paths)) found.push(await space.read(...batch));
  return found.flat();
}
