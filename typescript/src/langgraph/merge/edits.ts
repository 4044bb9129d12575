// Which checkpoints an edit has replaced.
//
// An edit is a run or an update that starts from an earlier checkpoint. Its first checkpoint names the ends that its
// node had. The edit replaces their ancestors that descend from its starting point, and the rest of their runs. Turns
// that its node did not have, or that lie on other branches, stay.
import { compareText, originOf, type Stored } from "../threads/layout.js";
import type { Ancestry } from "./ancestry.js";
import type { Graph } from "./graph.js";
import { mayHaveTasks } from "./pending.js";

export interface Replaced {
  ids: Set<string>;
  /** Those that continue a replaced run, and that the edit did not know. */
  unseen: Set<string>;
}

interface Effect {
  removed: string[];
  /** The steps of a branch that the edit returns to. */
  restored: string[];
}

export class Edits {
  readonly #effects = new Map<Stored, Effect>();

  constructor(
    private readonly graph: Graph | undefined,
    private readonly ancestry: Ancestry,
  ) {}

  /** The ancestors of the ends that the edits among those ancestors have replaced. */
  replaced(ends: string[]): Replaced {
    const recordsOf = (ids: string[]): Stored[] => ids.flatMap((at) => this.ancestry.records.get(at) ?? []);
    const history = [...this.ancestry.upTo(ends)];
    const edits = new Set(recordsOf(history).filter((record) => record.left));
    // An edit stays in effect when a later one replaces it.
    for (const edit of edits) for (const each of recordsOf(this.#effect(edit).removed)) if (each.left) edits.add(each);
    const origins = new Set<string>(); // an alias is replaced with the checkpoint that it continues
    for (const edit of [...edits].sort((a, b) => compareText(a.rank, b.rank))) {
      const { removed, restored } = this.#effect(edit);
      for (const at of restored) origins.delete(originOf(at));
      for (const at of removed) origins.add(originOf(at));
    }
    const unseen = new Set<string>();
    for (const step of recordsOf(history)) {
      const isRest = step.parents.length === 1 && origins.has(originOf(step.parents[0]!));
      if (!isRest || origins.has(originOf(step.id)) || !this.#continuesRun(step)) continue;
      origins.add(originOf(step.id));
      unseen.add(step.id);
    }
    return { ids: new Set(history.filter((at) => origins.has(originOf(at)))), unseen };
  }

  #effect(edit: Stored): Effect {
    if (!this.#effects.has(edit)) this.#effects.set(edit, this.#effectOf(edit));
    return this.#effects.get(edit)!;
  }

  #effectOf(edit: Stored): Effect {
    const { ancestry } = this;
    const parentsOf = (at: string): string[] => ancestry.records.get(at)?.parents ?? [];
    const isStep = (at: string): boolean => parentsOf(at).length < 2;
    const start = ancestry.records.get(edit.parents[0] ?? "");
    const recent = ancestry.upTo(edit.left!, start?.rank);
    if (start && recent.has(start.id)) {
      const wasContinued = [...recent].some((at) => isStep(at) && parentsOf(at)[0] === start.id);
      // Otherwise it resumes a branch that a merge has left waiting.
      const isEdit = wasContinued || ancestry.startsRun(edit);
      return { removed: isEdit ? ancestry.descendants([start.id], recent).filter(isStep) : [], restored: [] };
    }
    const [known, own] = [ancestry.upTo(edit.left!), [...ancestry.upTo(edit.parents)]];
    const forks = ancestry.tips(own.filter((at) => known.has(at)));
    const later = forks.length ? ancestry.descendants(forks, known) : [...known];
    return { removed: later.filter(isStep), restored: own.filter((at) => !known.has(at)) };
  }

  #continuesRun(step: Stored): boolean {
    const parent = this.ancestry.records.get(step.parents[0]!);
    if (!this.graph || !parent) return false;
    const isInput = ({ id }: Stored): boolean => this.ancestry.metadata(id).source === "input";
    if (step.left && isInput(parent)) return !isInput(step); // a replay consumes the old input
    return mayHaveTasks(this.graph, parent) && !this.ancestry.startsRun(step);
  }
}
