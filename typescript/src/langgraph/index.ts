import { checkLangGraph } from "./compatibility.js";

checkLangGraph();

export { autoMerge } from "./auto-merge.js";
export { merge } from "./merge/merger.js";
export type { Merged, Repeated, Unjoined } from "./merge/report.js";
export { type RefusalReason, ResumeRefused } from "./resume.js";
export type { AutoMergeOptions } from "./run.js";
export { RejoinSaver, type SaverOptions } from "./saver.js";
export { RejoinStore, type StoreOptions } from "./store/store.js";
export type { ListThreadsOptions, ThreadPage, ThreadSummary } from "./threads/summaries.js";
