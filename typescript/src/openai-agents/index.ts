export { RejoinSession, type SessionOptions } from "./session.js";
