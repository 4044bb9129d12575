// Runs the application's model to its end, whether or not the page is still connected.
import type { UIMessage, UIMessageChunk } from "ai";
import { folded } from "./chunks.js";
import { merged } from "./conversation.js";
import type { End } from "./layout.js";
import type { Run } from "./opening.js";
import { closed, finished } from "./parts.js";
import type { StoredChat } from "./stored-chat.js";

export interface GenerateOptions<Message extends UIMessage = UIMessage> {
  chatId: string;
  /** The ID of the assistant message that the stream begins or continues. */
  messageId: string;
  /** The stored chat, in a form that is valid for `convertToModelMessages` and the model. */
  messages: Message[];
  /** Aborted when the answer is stopped on any node, but not when the page disconnects. */
  abortSignal: AbortSignal;
}

/** Returns a UI message stream, such as that of `toUIMessageStream` or `createUIMessageStream`. */
export type Generate<Message extends UIMessage = UIMessage> = (
  options: GenerateOptions<Message>,
) => ReadableStream<UIMessageChunk> | PromiseLike<ReadableStream<UIMessageChunk>>;

/** Returns the stream for the page, which closes once the answer is stored, and a promise for that moment. */
export function generating(
  chat: StoredChat,
  run: Run,
  source: () => ReturnType<Generate>,
  onError: (error: unknown) => void,
): [ReadableStream<UIMessageChunk>, Promise<void>] {
  const { recording, start } = run;
  let page: ReadableStreamDefaultController<UIMessageChunk> | undefined;
  const stream = new ReadableStream<UIMessageChunk>({
    start: (controller) => void (page = controller),
    cancel: () => (page = undefined),
  });
  const emit = (given: UIMessageChunk): void => {
    const chunk = JSON.parse(JSON.stringify(given)) as UIMessageChunk; // as the page receives it
    if (chunk.type === "start") chunk.messageId = start.answer;
    recording.chunks.push(chunk);
    page?.enqueue(chunk);
  };
  const work = async (): Promise<void> => {
    emit({ type: "start" });
    try {
      const chunks = await source();
      const piping = chunks.pipeTo(new WritableStream({ write: emit }), {
        signal: recording.stopped,
        preventCancel: true,
      });
      // Cancelling may wait for a tool, which must not delay a stop.
      await piping.finally(() => void chunks.cancel().catch(() => {}));
    } catch (error) {
      // As in the SDK, the page does not learn the details of an error.
      emit(recording.stopped.aborted ? { type: "abort" } : { type: "error", errorText: "An error occurred." });
      if (!recording.stopped.aborted) onError(error);
    }
    try {
      await recording.end(() => endOf(chat, run));
    } catch (error) {
      page?.enqueue({ type: "error", errorText: "The answer could not be stored." });
      onError(error);
    }
  };
  return [stream, work().finally(() => page?.close())];
}

async function endOf(chat: StoredChat, { start, base, recording: { chunks } }: Run): Promise<End> {
  const { parts: changed, metadata } = await folded(start.run, base, chunks);
  const interrupted = chunks.some(({ type }) => type === "abort" || type === "error");
  const parts = (interrupted ? closed : finished)(merged(start.parts, changed));
  return {
    type: "end",
    run: start.run,
    parts,
    metadata,
    ...(interrupted && { interrupted }),
    mint: await chat.mint(parts),
  };
}
