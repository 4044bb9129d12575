// Large content that is stored outside the replicated state (docs/how-to/attachments.md).
import { hasCode, invalid } from "../errors.js";
import { fromBase64, randomId, toBase64 } from "../json.js";
import type { Requests, Responses } from "../protocol.js";
import type { Space } from "../space.js";

export type Content = Uint8Array | Blob | ReadableStream<Uint8Array> | AsyncIterable<Uint8Array>;

export interface TransferOptions {
  /** Receives the number of bytes that have been transferred. */
  onProgress?: (bytes: number) => void;
  /** Limits the wait for peers, or the time in which a node that fetches the content makes no progress. */
  timeoutMs?: number;
  signal?: AbortSignal;
}

export interface ReadOptions extends TransferOptions {
  offset?: number;
  length?: number;
}

const partBytes = 720 << 10; // in base64, within nginx's default limit
const smallPartBytes = 96 << 10; // every node accepts this much
const downloadBytes = 1 << 20;
const attemptsMax = 50; // to reach the upload's node again through a load balancer
const restartsMax = 2;

/** The attachments of a space. Content is kept while any value contains its reference. */
export class Attachments {
  constructor(private readonly space: Space) {}

  /** Stores the content, and returns its reference. With `peers`, waits until that many other nodes hold it. */
  async add(content: Content, { peers, ...options }: TransferOptions & { peers?: number } = {}): Promise<string> {
    const canRestart = content instanceof Uint8Array || content instanceof Blob;
    let reference: string | undefined;
    for (let restarts = 0; !reference; restarts++) {
      reference = await this.#upload(content, options).catch((error) => {
        if (isLostUpload(error) && canRestart && restarts < restartsMax) return undefined;
        throw error;
      });
    }
    if (peers) await this.wait(reference, peers, options);
    return reference;
  }

  /** Returns the content, or a part of it. */
  async read(reference: string, options?: ReadOptions): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    for await (const part of this.stream(reference, options)) parts.push(part);
    return joined(parts);
  }

  /** Yields the content in parts, without holding it in memory. */
  async *stream(reference: string, options: ReadOptions = {}): AsyncGenerator<Uint8Array, void> {
    const { offset: start = 0, length = Infinity, onProgress } = options;
    if (!(start >= 0 && length >= 0)) throw invalid("offset and length must not be negative");
    for (let offset = start, end = start + length; offset < end;) {
      const part = { reference, offset, length: Math.min(downloadBytes, end - offset) };
      const { data, size } = await this.#download(part, options);
      const bytes = fromBase64(data);
      [offset, end] = [offset + bytes.length, Math.min(end, size)];
      onProgress?.(offset - start);
      if (bytes.length) yield bytes;
    }
  }

  /** Reports where the content is. With `fetch`, the node also begins to fetch it. */
  status(reference: string, { fetch }: { fetch?: boolean } = {}): Promise<Responses["attachment"]> {
    return this.space.call("attachment", { reference, fetch });
  }

  /** Waits until that many nodes besides the uploader hold the content. */
  async wait(reference: string, peers: number, { timeoutMs, signal }: TransferOptions = {}): Promise<void> {
    await this.space.call("attachment", { reference, peers, timeout_ms: timeoutMs }, { signal });
  }

  async #upload(content: Content, { onProgress, signal }: TransferOptions): Promise<string> {
    const upload = randomId();
    const chunks = chunksOf(content);
    let pending: Uint8Array = new Uint8Array();
    let size = partBytes;
    try {
      for (let offset = 0; ;) {
        pending = await filled(pending, chunks, size + 1);
        const part = pending.subarray(0, size);
        try {
          const fields = { upload, offset, data: toBase64(part), more: pending.length > size };
          const { reference } = await this.#sendPart(fields, signal);
          [offset, pending] = [offset + part.length, pending.subarray(size)];
          onProgress?.(offset);
          if (reference) return reference;
        } catch (error) {
          if (!hasCode(error, "limit_exceeded") || part.length <= smallPartBytes) throw error;
          size = smallPartBytes;
        }
      }
    } finally {
      await chunks.return();
    }
  }

  async #sendPart(fields: Omit<Requests["upload"], "space">, signal?: AbortSignal): Promise<Responses["upload"]> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.space.call("upload", fields, { signal, idempotent: true });
      } catch (error) {
        if (!isLostUpload(error) || attempt === attemptsMax) throw error;
      }
    }
  }

  /** Keeps waiting as long as the node is receiving the content. */
  async #download(
    part: Omit<Requests["download"], "space">,
    { timeoutMs, signal }: TransferOptions,
  ): Promise<Responses["download"]> {
    for (let before = 0; ;) {
      try {
        return await this.space.call("download", { ...part, timeout_ms: timeoutMs }, { signal });
      } catch (error) {
        const received = hasCode(error, "timeout") ? (await this.status(part.reference)).received : 0;
        if (received <= before) throw error;
        before = received;
      }
    }
  }
}

function isLostUpload(error: unknown): boolean {
  return hasCode(error, "not_found") && error.message.startsWith("no such upload");
}

async function* chunksOf(content: Content): AsyncGenerator<Uint8Array, void> {
  const source = content instanceof Blob ? content.stream() : content;
  if (source instanceof Uint8Array) {
    yield source;
  } else if (source instanceof ReadableStream) {
    const reader = source.getReader(); // not every browser can iterate over a stream
    try {
      for (let chunk; !(chunk = await reader.read()).done;) yield chunk.value;
    } finally {
      await reader.cancel();
    }
  } else if (typeof source?.[Symbol.asyncIterator] === "function") {
    yield* source;
  } else {
    throw invalid("expected a Uint8Array, a Blob or a stream of bytes");
  }
}

/** Appends chunks until there are at least `bytes` bytes, or no more chunks. */
async function filled(start: Uint8Array, chunks: AsyncGenerator<Uint8Array>, bytes: number): Promise<Uint8Array> {
  const parts = start.length ? [start] : [];
  for (let total = start.length, chunk; total < bytes && !(chunk = await chunks.next()).done;) {
    if (!(chunk.value instanceof Uint8Array)) throw invalid("expected a stream of bytes, not of text or objects");
    parts.push(chunk.value);
    total += chunk.value.length;
  }
  return joined(parts);
}

function joined(parts: Uint8Array[]): Uint8Array {
  if (parts.length === 1) return parts[0]!;
  const whole = new Uint8Array(parts.reduce((total, part) => total + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}
