// The adapter uses private interfaces of LangGraph, so package.json allows only tested versions. Some package managers
// ignore that range, and LangGraph does not export its version, so the interfaces themselves are checked.
import { CompiledStateGraph, UntrackedValueChannel } from "@langchain/langgraph";

export function checkLangGraph(): void {
  const channel = new UntrackedValueChannel();
  const found = {
    _streamIterator: "_streamIterator" in CompiledStateGraph.prototype,
    lg_is_channel: channel.lg_is_channel,
    lc_graph_name: channel.lc_graph_name === "UntrackedValue",
  };
  for (const [name, isPresent] of Object.entries(found)) {
    if (isPresent) continue;
    throw new Error(
      `this version of @langchain/langgraph is not supported, because its private interface ${name} has changed; ` +
        "install a version that the peerDependencies of rejoin allow",
    );
  }
}
