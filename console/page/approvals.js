// LangChain's HumanInTheLoopMiddleware asks for approvals in the value of a LangGraph interrupt.
import { kindOf, tryParse } from "./json.js";

/** @typedef {{name: string, args: object, description: string, decisions: string[]}} Approval */

const DECISIONS = ["approve", "edit", "reject", "respond"];

/** @param {unknown} value @returns {any[]} */
const listOf = (value) => (Array.isArray(value) ? value : []);

/**
 * The tool calls that an interrupt asks to approve, or null if it is another kind. Python names the fields in snake
 * case, and JavaScript in camel case.
 * @param {ThreadCall} call @returns {Approval[] | null}
 */
export function approvalsIn(call) {
  const value = call.approval && call.name === "interrupt" ? tryParse(call.arguments) : undefined;
  const requests = value?.type === "tool_approval" ? [value] : listOf(value?.action_requests ?? value?.actionRequests);
  const areCalls = requests.every((one) => typeof one?.name === "string" && kindOf(one.args) === "object");
  if (requests.length === 0 || !areCalls) return null;
  const reviews = listOf(value.review_configs ?? value.reviewConfigs);
  return requests.map(({ name, args, description }) => {
    const review = reviews.find((one) => (one?.action_name ?? one?.actionName) === name);
    return {
      name,
      args,
      // The default description repeats the call after a heading.
      description: typeof description === "string" ? description.split(`\n\nTool: ${name}\nArgs: `)[0] : "",
      decisions: listOf(review?.allowed_decisions ?? review?.allowedDecisions).filter((one) => typeof one === "string"),
    };
  });
}

/** @param {any} decision */
function decisionText({ type, message, edited_action, editedAction }) {
  const edit = edited_action ?? editedAction;
  if (kindOf(edit?.args) !== "object") return typeof message === "string" ? `${type} (${message})` : type;
  const args = Object.entries(edit.args).map(([name, value]) => `${name}: ${JSON.stringify(value)}`);
  return `${type} to ${edit.name}(${args.join(", ")})`;
}

/** Spells out the decisions in a thread's note about its recorded answer. @param {string} note */
export function withDecisions(note) {
  const answer = tryParse(/^The recorded answer is (.*)\.$/s.exec(note)?.[1] ?? "");
  const decisions = answer?.decisions ? listOf(answer.decisions) : [answer];
  const areKnown = decisions.length > 0 && decisions.every((one) => DECISIONS.includes(one?.type));
  return areKnown ? `The recorded answer is: ${decisions.map(decisionText).join("; ")}.` : note;
}
