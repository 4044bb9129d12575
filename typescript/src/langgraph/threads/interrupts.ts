// The interrupts that a thread's history contains, whether or not they are still pending.
import { INTERRUPT } from "@langchain/langgraph-checkpoint";
import { keyOf, type Step } from "./layout.js";
import type { Reader } from "./reader.js";
import type { Ref } from "./values.js";

/** Omits an interrupt that was stored before its checkpoint, because it is not pending yet. */
export async function interruptsOfThread(reader: Reader, thread: string): Promise<Set<unknown>> {
  const [known, steps] = await reader.steps(thread, keyOf(""));
  const refs = [...steps.values()].flatMap(interruptRefs);
  if (!(await reader.fetch(known, refs))) return new Set();
  const values = await Promise.all(refs.map((ref) => reader.codec.join(ref, known.cells)));
  return new Set(values.flat().map((each) => (each as { id?: string } | null)?.id));
}

/** Whether there is any at this checkpoint, or at its ancestors since the last input. */
export async function turnHasInterrupt(reader: Reader, thread: string, id: string): Promise<boolean> {
  const [, steps] = await reader.steps(thread, keyOf(""));
  for (let key = keyOf("", id), step; (step = steps.get(key)); key = keyOf("", step.record.parents[0])) {
    steps.delete(key);
    if (interruptRefs(step).length) return true;
    const metadata = (await reader.codec.decode(step.record.metadata)) as { source?: string } | undefined;
    if (metadata?.source === "input") break;
  }
  return false;
}

function interruptRefs({ entries }: Step): Ref[] {
  const writes = entries.flatMap((entry) => entry.writes);
  return writes.filter(([, channel]) => channel === INTERRUPT).map(([, , ref]) => ref);
}
