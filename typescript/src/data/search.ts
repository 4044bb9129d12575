// Indexes of fields, words and embeddings (docs/how-to/search.md).
import type { CallOptions } from "../http/transport.js";
import type { Requests, Responses } from "../protocol.js";
import type { Space } from "../space.js";

export type IndexDefinition = Requests["create_index"]["definition"];
export type SearchPage = Responses["search"];
export type SearchQuery = Omit<Requests["search"], "space" | "index" | "vector"> & { vector?: ArrayLike<number> };

/** Returns the compact form in which an item can store an embedding: little-endian 32-bit floats. */
export function embedding(vector: ArrayLike<number>): Uint8Array {
  const view = new DataView(new ArrayBuffer(4 * vector.length));
  for (let index = 0; index < vector.length; index++) view.setFloat32(4 * index, vector[index]!, true);
  return new Uint8Array(view.buffer);
}

/** A reference to an index of a space. Its definition replicates, and each node builds its own copy. */
export class Index {
  constructor(
    private readonly space: Space,
    readonly name: string,
  ) {}

  /** Does nothing if the index has this definition, and replaces a different one. */
  async create(definition: IndexDefinition): Promise<void> {
    const fields = { index: this.name, definition, ...this.space.commitFields() };
    await this.space.call("create_index", fields, { idempotent: true });
  }

  async drop(): Promise<void> {
    await this.space.call("drop_index", { index: this.name, ...this.space.commitFields() }, { idempotent: true });
  }

  /** The state of the index on the client's node, or `undefined` if there is no such index. */
  async status(): Promise<Responses["indexes"]["indexes"][number] | undefined> {
    return (await this.space.call("indexes", {})).indexes.find((index) => index.name === this.name);
  }

  /** Returns one page of hits. Pass its `next` as `cursor` to continue. */
  search({ vector, ...query }: SearchQuery = {}, options?: CallOptions): Promise<SearchPage> {
    return this.space.call("search", { index: this.name, ...query, vector: vector && Array.from(vector) }, options);
  }
}
