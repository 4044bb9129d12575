import { deltaChannelHistoryTests, validate } from "@langchain/langgraph-checkpoint-validation";
import { RejoinSaver } from "rejoin/langgraph";
import { useNode } from "../support/regions.js";

const shared = useNode();
const initializer = {
  checkpointerName: "rejoin",
  createCheckpointer: async () => new RejoinSaver(await shared.open()),
};

validate(initializer);
deltaChannelHistoryTests(initializer);
