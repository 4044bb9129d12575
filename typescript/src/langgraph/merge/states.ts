// Joins the states of several checkpoints, without the steps that edits have replaced.
import { same } from "../../equality.js";
import { compareText } from "../threads/layout.js";
import type { Ancestry } from "./ancestry.js";
import { isPlain, joinChannel, replayed } from "./channels.js";
import type { State } from "./checkpoints.js";
import { Edits, type Replaced } from "./edits.js";
import { type Graph, stateChannels, valueOf } from "./graph.js";
import { NotReplayable } from "./updates.js";

type Lose = (channel: string, value: unknown, reason: string, at: string) => void;

export function stateAt(graph: Graph | undefined, ancestry: Ancestry, at: string | undefined): State {
  const channels = ancestry.channels(at);
  return new Map((graph ? [...stateChannels(graph), ...ancestry.foreign] : []).map((name) => [name, channels[name]!]));
}

/** The states in the history of `ends`. It passes what it cannot join to `lose`. */
export class States {
  readonly replaced: Replaced;
  readonly #edits: Edits;
  readonly #states = new Map<string, State>();

  constructor(
    private readonly graph: Graph | undefined,
    private readonly ancestry: Ancestry,
    ends: string[],
    private readonly lose: Lose,
  ) {
    this.#edits = new Edits(graph, ancestry);
    this.replaced = this.#edits.replaced(ends);
  }

  /** The first checkpoint wins conflicts. If it `isWaiting`, its updates come last. */
  joined(ids: string[], isWaiting: boolean): State {
    const { ancestry, graph } = this;
    for (const end of this.replaced.unseen.size ? ids : []) {
      const unseen = [...ancestry.upTo([end])].filter((at) => this.replaced.unseen.has(at));
      for (const [name, channel] of stateAt(graph, ancestry, end)) {
        if (!unseen.some((at) => ancestry.changes(ancestry.records.get(at)!, name))) continue;
        if (same(valueOf(channel), valueOf(this.#current(end).get(name)!))) continue;
        this.lose(name, valueOf(channel), "an edit replaced a turn that this branch has continued", end);
      }
    }
    const state = new Map(this.#current(ids[0]!));
    // An approval applies to the values that it was requested for.
    for (const [name, channel] of isWaiting ? stateAt(graph, ancestry, ids[0]) : []) {
      if (isPlain(channel)) state.set(name, channel);
    }
    for (let count = 1; count < ids.length; count++) {
      this.#join(state, ids.slice(0, count), ids[count]!, isWaiting, this.lose);
    }
    return state;
  }

  #join(state: State, joined: string[], end: string, isWaiting: boolean, lose: Lose): void {
    const { ancestry } = this;
    const [ours, theirs] = [this.#history(joined), this.#history([end])];
    const ourSteps = ancestry.steps([...ours].filter((at) => !theirs.has(at)));
    const theirSteps = ancestry.steps([...theirs].filter((at) => !ours.has(at)));
    for (const [name, other] of this.#current(end)) {
      const channel = state.get(name)!;
      const isEqual = same(valueOf(channel), valueOf(other));
      if (isEqual && (isPlain(channel) || !ourSteps || !theirSteps)) continue;
      try {
        if (!ourSteps || !theirSteps) throw new NotReplayable("checkpoints since the fork have been deleted");
        if (isWaiting && theirs.has(joined[0]!) && isPlain(channel) && channel.isAvailable()) {
          throw new NotReplayable("a resumed branch keeps the value that it paused with");
        }
        const winner = { channel, ancestors: ours, steps: ourSteps };
        const loser = { channel: other, ancestors: theirs, steps: theirSteps };
        const [merged, lost] = joinChannel(ancestry, name, winner, loser, (at) => this.#current(at), isWaiting);
        state.set(name, merged);
        if (lost.length) lose(name, lost, "both branches summarized or edited these messages", end);
      } catch (error) {
        if (!(error instanceof NotReplayable)) throw error;
        lose(name, valueOf(other), error.message, end);
      }
    }
  }

  #history(ends: string[]): Set<string> {
    return new Set([...this.ancestry.upTo(ends)].filter((at) => !this.replaced.ids.has(at)));
  }

  #current(at: string): State {
    if (!this.#states.has(at)) this.#states.set(at, this.#withoutReplaced(at));
    return this.#states.get(at)!;
  }

  /** Replays the remaining steps onto the last states that the edits do not affect. */
  #withoutReplaced(at: string): State {
    const { ancestry, graph } = this;
    const stored = stateAt(graph, ancestry, at);
    if (!this.replaced.ids.size) return stored;
    const history = ancestry.upTo([at]);
    const lacking = this.#edits.replaced([at]).ids;
    const changed = [...history].filter((id) => lacking.has(id) !== this.replaced.ids.has(id));
    const affected = new Set([...changed, ...ancestry.descendants(changed, history)]);
    const steps = ancestry.steps([...this.#history([at])].filter((id) => affected.has(id)));
    if (!affected.size || !steps) return stored;
    const rankOf = (id: string): string => ancestry.records.get(id)!.rank;
    const tips = ancestry.tips([...history].filter((id) => !affected.has(id)));
    tips.sort((a, b) => compareText(rankOf(b), rankOf(a)));
    const state = new Map(tips.length ? this.#current(tips[0]!) : stateAt(graph, ancestry, undefined));
    for (let count = 1; count < tips.length; count++) {
      this.#join(state, tips.slice(0, count), tips[count]!, false, () => {}); // their merge has reported
    }
    const before = this.#history(tips);
    for (const [name, channel] of stored) {
      try {
        const onto = { channel: state.get(name)!, ancestors: before, steps: [] };
        state.set(name, replayed(ancestry, name, { channel, ancestors: history, steps }, onto));
      } catch (error) {
        if (!(error instanceof NotReplayable)) throw error;
        this.lose(name, valueOf(channel), error.message, at);
      }
    }
    return state;
  }
}
