export { type ChatPage, type ChatsOptions, type ChatSummary, RejoinChats } from "./chats.js";
export type { Generate, GenerateOptions } from "./generation.js";
