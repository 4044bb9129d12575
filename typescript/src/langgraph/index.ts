import { checkLangGraph } from "./compatibility.js";

checkLangGraph();

export { autoMerge, type AutoMergeOptions } from "./auto-merge.js";
export { merge } from "./merge/merger.js";
export { type Merged, type Repeated, type Unjoined, UnmergedBranches } from "./merge/report.js";
export { decide, type Decision, recover, sendMessage } from "./recovery/continuing.js";
export { recovering, type Recovering } from "./recovery/recovering.js";
export { type Stalled, stalled } from "./recovery/stalled.js";
export { type RefusalReason, ResumeRefused } from "./runs/resume.js";
export { type EraseUserOptions, RejoinSaver, type SaverOptions } from "./saver.js";
export { RejoinStore, type StoreOptions } from "./store/store.js";
export type { ListThreadsOptions, ThreadPage, ThreadSummary } from "./threads/summaries.js";
