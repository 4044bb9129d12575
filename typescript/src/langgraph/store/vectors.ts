// The stored form of embeddings: the number of dimensions, then each unit vector in 32-bit floats, all little-endian.
import { embedding } from "../../data/search.js";
import { invalid } from "../../errors.js";

export function unit(vector: number[] | undefined, dims: number): number[] {
  if (vector?.length !== dims) throw invalid(`an embedding has ${vector?.length ?? 0} numbers, but dims is ${dims}`);
  const length = Math.sqrt(vector.reduce((sum, each) => sum + each * each, 0)) || 1;
  return Array.from(vector, (each) => each / length);
}

export function packed(vectors: number[][]): Uint8Array {
  if (!vectors.length) return new Uint8Array();
  const bytes = embedding([0, ...vectors.flat()]);
  new DataView(bytes.buffer).setUint32(0, vectors[0]!.length, true);
  return bytes;
}

/** Returns `undefined` for an item without vectors, or with those of another model. */
export function bestCosine(query: number[], stored: Uint8Array): number | undefined {
  const view = new DataView(stored.buffer, stored.byteOffset, stored.length);
  if (!stored.length || view.getUint32(0, true) !== query.length) return undefined;
  let best = -Infinity;
  for (let at = 4; at < stored.length; at += 4 * query.length) {
    const cosine = query.reduce((sum, each, index) => sum + each * view.getFloat32(at + 4 * index, true), 0);
    best = Math.max(best, cosine);
  }
  return best;
}
