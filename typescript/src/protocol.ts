// Generated from the node's OpenAPI description by scripts/test-typescript --generate. Do not edit.
import type { Scalar, Value } from "./json.js";

type Integer = number | bigint;

/** The fields of each command. */
export type Requests = Schemas["requests"];
/** The response to each command. */
export type Responses = Schemas["responses"];
export type Schemas = components["schemas"];

/** The commands that change nothing. */
export const readCommands: readonly string[] = [
  "at",
  "attachment",
  "attachment_devices",
  "best_node",
  "branches",
  "children",
  "commands",
  "devices",
  "diff",
  "download",
  "erasures",
  "export",
  "feed",
  "health",
  "held",
  "hello",
  "history",
  "indexes",
  "members",
  "metrics",
  "read",
  "search",
  "sessions",
  "spaces",
  "status",
  "thread",
  "threads",
  "token",
  "traffic",
  "wait_members",
  "wait_receipt",
  "wait_token",
  "watch",
  "whoami",
  "why",
  "writers",
];

export interface components {
  schemas: {
    add_float_operation: {
      amount: components["schemas"]["amount"];
      op: "add_float";
      path: string;
    };
    add_operation: {
      /** Default: 1 */
      amount?: components["schemas"]["amount"];
      op: "add";
      path: string;
    };
    add_score_operation: {
      /** Default: 1 */
      amount?: components["schemas"]["score"];
      member: components["schemas"]["value"];
      op: "add_score";
      path: string;
    };
    ask_operation: {
      amount: components["schemas"]["amount"];
      op: "ask";
      path: string;
    };
    /** An attachment's reference, as returned by upload. */
    attachment: string;
    bound_operation: {
      op: "bound";
      path: string;
      value: components["schemas"]["amount"];
    };
    call: {
      client: string;
      number: number;
    };
    claim_operation: {
      for_ms: number;
      op: "claim";
      session: string;
      step: string;
      worker: string;
    };
    clear_operation: {
      op: "clear";
      path: string;
    };
    clock: {
      [key: string]: number;
    };
    close_grant_operation: {
      grant: string;
      op: "close_grant";
      path: string;
    };
    commit: {
      author: string;
      event: string;
      note: string;
      time_ms: number;
    };
    complete_operation: {
      attempt: number;
      op: "complete";
      session: string;
      step: string;
      value: components["schemas"]["value"];
      worker: string;
    };
    condition: {
      after?: string;
      /**
       * Default: "value"
       */
      as?:
        | "value"
        | "type"
        | "size"
        | "names"
        | "expiry"
        | "spans"
        | "rights"
        | "turns"
        | "context"
        | "workflow"
        | "decisions"
        | "budget"
        | "score"
        | "rank";
      before?: string;
      each?: string | components["schemas"]["query"];
      equals?: components["schemas"]["json"];
      exists?: boolean;
      from?: number;
      max?: components["schemas"]["score"];
      member?: components["schemas"]["value"];
      min?: components["schemas"]["score"];
      path: string;
      /** Default: "" */
      prefix?: string;
      to?: number;
      unchanged_since?: string;
    };
    conditions: components["schemas"]["condition"][];
    create_node_operation: {
      index?: number;
      name: string;
      op: "create_node";
      /** Default: "" */
      parent?: string;
      path: string;
    };
    create_operation: {
      op: "create";
      path: string;
    };
    decide_operation: {
      author: string;
      choice: string;
      op: "decide";
      question: string;
      /** Default: "" */
      reason?: string;
      session: string;
      supersedes?: string[];
    };
    delete_operation: {
      op: "delete";
      path: string;
    };
    dot: {
      replica: string;
      sequence: number;
    };
    erase_operation: {
      /** Default: 1 */
      count?: number;
      /** Default: false */
      from_end?: boolean;
      index: number;
      op: "erase";
      path: string;
    };
    exclude_operation: {
      op: "exclude";
      path: string;
      value: components["schemas"]["value"];
    };
    expire_operation: {
      at_ms?: number;
      in_ms?: number;
      op: "expire";
      path: string;
    };
    fail_operation: {
      attempt: number;
      op: "fail";
      session: string;
      step: string;
      value: components["schemas"]["value"];
      worker: string;
    };
    feed_event: {
      author: string;
      cursor: string;
      dependencies: components["schemas"]["clock"];
      event: string;
      note: string;
      time_ms: number;
      writes: components["schemas"]["write"][];
    };
    feed_gap: {
      cursor: string;
      missing: {
        first: number;
        last: number;
        replica: string;
      };
    };
    field: {
      kind: string;
      name: string;
      needed: boolean;
      otherwise?: components["schemas"]["json"];
    };
    flag_operation: {
      on: boolean;
      op: "flag";
      path: string;
    };
    fund_operation: {
      amount: components["schemas"]["amount"];
      op: "fund";
      path: string;
    };
    grant_operation: {
      amount: components["schemas"]["amount"];
      /** Default: false */
      capacity?: boolean;
      /** Default: 0 */
      clock_error_ms?: number;
      for_ms: number;
      holder?: string;
      op: "grant";
      path: string;
      /** Default: "" */
      purpose?: string;
    };
    import_operation: {
      json: components["schemas"]["json"];
      op: "import";
      /** Default: "/" */
      path?: string;
      /** Default: true */
      remove_missing?: boolean;
      /** Default: false */
      replace_space?: boolean;
    };
    include_operation: {
      op: "include";
      path: string;
      value: components["schemas"]["value"];
    };
    insert_operation: {
      /** Default: false */
      from_end?: boolean;
      index: number;
      op: "insert";
      path: string;
      value?: components["schemas"]["json"];
      values?: components["schemas"]["json"][];
    };
    /** Any JSON value. */
    json: Value;
    mark_operation: {
      begin: number;
      end: number;
      /**
       * Default: "at_end"
       */
      grow?: "at_end" | "at_begin" | "at_both" | "nowhere";
      name: string;
      op: "mark";
      path: string;
      value: components["schemas"]["value"];
    };
    member: {
      endpoint: string;
      leaf: boolean;
      life: "alive" | "suspected" | "dead" | "unknown";
      name: string;
      neighbour: boolean;
      region: string;
    };
    move_node_operation: {
      index?: number;
      name: string;
      op: "move_node";
      /** Default: "" */
      parent?: string;
      path: string;
    };
    move_operation: {
      from: number;
      /** Default: false */
      from_end?: boolean;
      op: "move";
      path: string;
      to: number;
    };
    operation:
      | components["schemas"]["set_operation"]
      | components["schemas"]["clear_operation"]
      | components["schemas"]["add_operation"]
      | components["schemas"]["reset_operation"]
      | components["schemas"]["flag_operation"]
      | components["schemas"]["include_operation"]
      | components["schemas"]["exclude_operation"]
      | components["schemas"]["push_operation"]
      | components["schemas"]["insert_operation"]
      | components["schemas"]["replace_operation"]
      | components["schemas"]["move_operation"]
      | components["schemas"]["erase_operation"]
      | components["schemas"]["within_operation"]
      | components["schemas"]["put_operation"]
      | components["schemas"]["create_operation"]
      | components["schemas"]["pop_operation"]
      | components["schemas"]["delete_operation"]
      | components["schemas"]["when_operation"]
      | components["schemas"]["remove_operation"]
      | components["schemas"]["import_operation"]
      | components["schemas"]["splice_operation"]
      | components["schemas"]["mark_operation"]
      | components["schemas"]["create_node_operation"]
      | components["schemas"]["move_node_operation"]
      | components["schemas"]["remove_node_operation"]
      | components["schemas"]["within_node_operation"]
      | components["schemas"]["set_score_operation"]
      | components["schemas"]["add_score_operation"]
      | components["schemas"]["remove_member_operation"]
      | components["schemas"]["add_float_operation"]
      | components["schemas"]["set_float_operation"]
      | components["schemas"]["bound_operation"]
      | components["schemas"]["transfer_operation"]
      | components["schemas"]["ask_operation"]
      | components["schemas"]["expire_operation"]
      | components["schemas"]["persist_operation"]
      | components["schemas"]["turn_operation"]
      | components["schemas"]["step_operation"]
      | components["schemas"]["usage_operation"]
      | components["schemas"]["preference_operation"]
      | components["schemas"]["summarize_operation"]
      | components["schemas"]["plan_operation"]
      | components["schemas"]["claim_operation"]
      | components["schemas"]["complete_operation"]
      | components["schemas"]["fail_operation"]
      | components["schemas"]["decide_operation"]
      | components["schemas"]["fund_operation"]
      | components["schemas"]["grant_operation"]
      | components["schemas"]["spend_operation"]
      | components["schemas"]["close_grant_operation"]
      | components["schemas"]["reclaim_operation"];
    operations: components["schemas"]["operation"][];
    past_event: {
      author: string;
      event: string;
      note: string;
      redoes?: string;
      time_ms: number;
      undoes?: string;
      writes: components["schemas"]["write"][];
    };
    persist_operation: {
      op: "persist";
      path: string;
    };
    plan_operation: {
      after?: string[];
      /** Default: 3 */
      attempts_max?: number;
      op: "plan";
      session: string;
      step: string;
    };
    pop_operation: {
      /** Default: -1 */
      index?: number;
      op: "pop";
      path: string;
    };
    preference_operation: {
      name: string;
      op: "preference";
      session: string;
      value: components["schemas"]["value"];
    };
    push_operation: {
      op: "push";
      path: string;
      value?: components["schemas"]["json"];
      values?: components["schemas"]["json"][];
    };
    put_operation: {
      op: "put";
      path: string;
      /** Default: false */
      replace_space?: boolean;
      value: components["schemas"]["json"];
    };
    queries: (string | components["schemas"]["query"])[];
    query: {
      after?: string;
      /**
       * Default: "value"
       */
      as?:
        | "value"
        | "type"
        | "size"
        | "names"
        | "expiry"
        | "spans"
        | "rights"
        | "turns"
        | "context"
        | "workflow"
        | "decisions"
        | "budget"
        | "score"
        | "rank";
      before?: string;
      each?: string | components["schemas"]["query"];
      from?: number;
      max?: components["schemas"]["score"];
      member?: components["schemas"]["value"];
      min?: components["schemas"]["score"];
      path: string;
      /** Default: "" */
      prefix?: string;
      to?: number;
    };
    reclaim_operation: {
      op: "reclaim";
      path: string;
    };
    remove_member_operation: {
      member: components["schemas"]["value"];
      op: "remove_member";
      path: string;
    };
    remove_node_operation: {
      name: string;
      op: "remove_node";
      path: string;
    };
    remove_operation: {
      op: "remove";
      path: string;
    };
    replace_operation: {
      /** Default: false */
      from_end?: boolean;
      index: number;
      op: "replace";
      path: string;
      value: components["schemas"]["json"];
    };
    reset_operation: {
      op: "reset";
      path: string;
    };
    rival_write: {
      author: string;
      count?: number;
      element?: string;
      event: string;
      node: string | null;
      note: string;
      outcome: string;
      path: string;
      replaced?: string[];
      text?: string;
      time_ms: number;
      total?: components["schemas"]["amount"];
      value?: components["schemas"]["value"];
      values?: components["schemas"]["value"][];
      write: string;
    };
    safety: {
      durable?: boolean;
      peer?: string;
      peers?: number;
    };
    score: number;
    set_float_operation: {
      op: "set_float";
      path: string;
      value: number;
    };
    set_operation: {
      op: "set";
      path: string;
      value: components["schemas"]["value"];
    };
    set_score_operation: {
      member: components["schemas"]["value"];
      op: "set_score";
      path: string;
      score: components["schemas"]["score"];
    };
    spend_operation: {
      amount: components["schemas"]["amount"];
      grant: string;
      op: "spend";
      path: string;
    };
    splice_operation: {
      /** Default: 0 */
      count?: number;
      index?: number;
      op: "splice";
      path: string;
      /** Default: "" */
      text?: string;
    };
    step_operation: {
      detail?: components["schemas"]["value"];
      op: "step";
      session: string;
      status: string;
      step: string;
    };
    summarize_operation: {
      /** Default: "" */
      author?: string;
      content: string;
      /** Default: 0 */
      keep?: number;
      op: "summarize";
      session: string;
    };
    transfer_operation: {
      amount: components["schemas"]["amount"];
      op: "transfer";
      path: string;
      to: string;
    };
    turn_operation: {
      /** Default: false */
      once?: boolean;
      op: "turn";
      session: string;
      turn: {
        [key: string]: components["schemas"]["json"];
      };
    };
    /** A random name that the client gives an upload. */
    upload_id: string;
    usage_operation: {
      /** Default: 0 */
      calls?: number;
      op: "usage";
      session: string;
      /** Default: 0 */
      tokens_in?: number;
      /** Default: 0 */
      tokens_out?: number;
    };
    value: Scalar;
    when_operation: {
      else?: components["schemas"]["operations"];
      if: components["schemas"]["conditions"];
      op: "when";
      ops: components["schemas"]["operations"];
    };
    within_node_operation: {
      name: string;
      op: "within_node";
      ops: components["schemas"]["operations"];
      path: string;
    };
    within_operation: {
      /** Default: false */
      from_end?: boolean;
      index: number;
      op: "within";
      ops: components["schemas"]["operations"];
      path: string;
    };
    write: {
      count?: number;
      element?: string;
      path: string;
      replaced?: string[];
      text?: string;
      total?: components["schemas"]["amount"];
      value?: components["schemas"]["value"];
      values?: components["schemas"]["value"][];
      write: string;
    };
    requests: {
      /** Let a removed member join the cluster again */
      admit_member: {
        member: string;
      };
      /** Commit operations atomically, as one event */
      apply: {
        after?: string;
        /** Default: false */
        defaults?: boolean;
        exclusive?: "preferred" | "required" | "local";
        if?: components["schemas"]["conditions"];
        /** Default: "" */
        note?: string;
        once?: components["schemas"]["call"];
        ops: components["schemas"]["operations"];
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
        wait?: components["schemas"]["safety"];
      };
      /** Return the value of a path at an earlier version */
      at: {
        /** Default: "/" */
        path?: string;
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
        version: string;
      };
      /** Show where an attachment is, or wait until peers hold it */
      attachment: {
        /** Default: false */
        fetch?: boolean;
        /** Default: 0 */
        peers?: number;
        reference: components["schemas"]["attachment"];
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
      };
      /** List the devices that have a required attachment */
      attachment_devices: {
        reference: components["schemas"]["attachment"];
        space: string;
      };
      /** Rank the nodes by their affinity for a session */
      best_node: {
        region?: string;
        session: string;
      };
      /** Show concurrent writes and how their conflicts were resolved */
      branches: {
        /** Default: 2000 */
        limit?: number;
        /** Default: "/" */
        path?: string;
        space: string;
      };
      /** List the names and types of a map's children */
      children: {
        after?: string;
        /** Default: "/" */
        path?: string;
        /** Default: "" */
        prefix?: string;
        space: string;
      };
      /** Free the memory of a space until it is used again */
      close_space: {
        space: string;
      };
      /** List all commands and operations, with their fields */
      commands: Record<string, never>;
      /** After a restore, let a hub admit devices, or stop waiting for other nodes */
      confirm_restore: {
        /** Default: false */
        release_rights?: boolean;
      };
      /** Connect to a peer */
      connect: {
        endpoint: string;
        peer: string;
      };
      /** Define an index on all members */
      create_index: {
        definition: {
          fields?: {
            [key: string]: string;
          };
          path: string;
          stemming?: "english" | "none";
          text?: string[];
          vector?: {
            dimensions: number;
            path: string;
          };
        };
        index: string;
        /** Default: "" */
        note?: string;
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
        wait?: components["schemas"]["safety"];
      };
      /** Delete a space and its history on all members */
      delete_space: {
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
      };
      /** List a hub's devices, and why some are behind */
      devices: {
        /** Default: 100 */
        limit?: number;
        /** Default: "*" */
        names?: string;
        /**
         * Default: "state"
         */
        sort?: "state" | "name" | "since" | "lag";
        state?: "behind" | "offline" | "invited" | "revoked" | "elsewhere" | "synced";
      };
      /** Show the differences between two versions */
      diff: {
        from: string;
        /** Default: "/" */
        path?: string;
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
        /** Default: "now" */
        to?: string;
      };
      /** Delete a held write */
      discard_held: {
        /** Default: "" */
        note?: string;
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
        wait?: components["schemas"]["safety"];
        write: string;
      };
      /** Read a part of an attachment, after fetching it if necessary */
      download: {
        /** Default: 1048576 */
        length?: number;
        /** Default: 0 */
        offset?: number;
        reference: components["schemas"]["attachment"];
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
      };
      /** Remove an index on all members */
      drop_index: {
        index: string;
        /** Default: "" */
        note?: string;
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
        wait?: components["schemas"]["safety"];
      };
      /** Remove this node's copy of a space that a peer stores */
      drop_space: {
        /** Default: false */
        discard?: boolean;
        peer: string;
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
      };
      /** Permanently erase a path's content and history on all members */
      erase: {
        /** Default: "" */
        note?: string;
        path: string;
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
        wait?: components["schemas"]["safety"];
      };
      /** List erasure requests and their progress */
      erasures: {
        space: string;
      };
      /** Return the value at a path as JSON */
      export: {
        /** Default: "/" */
        path?: string;
        space: string;
      };
      /** Read the change feed: all events in causal order */
      feed: {
        /** Default: "" */
        cursor?: string;
        /** Default: 100 */
        limit?: number;
        /** Default: "/" */
        path?: string;
        space: string;
        /** Default: 0 */
        timeout_ms?: number;
      };
      /** Report whether the node is healthy and, if not, why */
      health: Record<string, never>;
      /** List the writes that could not be merged */
      held: {
        after?: string;
        /** Default: 100 */
        limit?: number;
        /** Default: "*" */
        spaces?: string;
      };
      /** Return the node's name and version */
      hello: Record<string, never>;
      /** List the events that wrote to a path, newest first */
      history: {
        /** Default: 100 */
        limit?: number;
        /** Default: "/" */
        path?: string;
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
        /** Default: "" */
        until?: string;
      };
      /** List the indexes of a space and their state on this node */
      indexes: {
        space: string;
      };
      /** Create a single-use token with which a device enrols */
      invite_device: {
        /** Default: "" */
        alias?: string;
        name: string;
        /** Default: 3600000 */
        valid_ms?: number;
      };
      /** Disable or restore the link to a peer */
      link: {
        peer: string;
        up: boolean;
      };
      /** List the cluster's members and their liveness */
      members: Record<string, never>;
      /** Merge this cluster with one that it has refused */
      merge_cluster: {
        peer: string;
      };
      /** Return the metrics in Prometheus text format */
      metrics: Record<string, never>;
      /** Open a space if it is not already open */
      open: {
        /** Default: true */
        durable?: boolean;
        history?: "none" | "window" | "full";
        history_bytes?: number;
        history_days?: number;
        space: string;
      };
      /** Preview the changes that undoing an event would make */
      preview_revert: {
        event: string;
        space: string;
      };
      /** Run several queries on one consistent snapshot */
      read: {
        after?: string;
        paths: components["schemas"]["queries"];
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
      };
      /** Apply a held write at its path */
      reapply_held: {
        /** Default: "" */
        note?: string;
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
        wait?: components["schemas"]["safety"];
        write: string;
      };
      /** Take a space from an owner that is gone, at the risk of repeating its exclusive writes */
      reclaim_ownership: {
        space: string;
      };
      /** Take the escrow rights of a node that is gone, at the risk of overspending */
      reclaim_rights: {
        holder: string;
        /** Default: "" */
        note?: string;
        path: string;
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
        wait?: components["schemas"]["safety"];
      };
      /** Redo the event that the author undid most recently */
      redo: {
        /** Default: "" */
        note?: string;
        /** Default: "/" */
        path?: string;
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
        wait?: components["schemas"]["safety"];
      };
      /** Revoke a device, and take it off the list */
      remove_device: {
        name: string;
      };
      /** Remove a path of any size, in several commits */
      remove_in_steps: {
        /** Default: "" */
        note?: string;
        path: string;
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
        wait?: components["schemas"]["safety"];
      };
      /** Remove a member from the cluster */
      remove_member: {
        member: string;
      };
      /** Replace the stored data of a space by a peer's copy */
      repair_space: {
        peer: string;
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
      };
      /** Make nodes that fetch on demand fetch and keep an attachment */
      require_attachment: {
        reference: components["schemas"]["attachment"];
        /** Default: true */
        required?: boolean;
        space: string;
      };
      /** Undo an event */
      revert: {
        event: string;
        /** Default: "" */
        note?: string;
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
        wait?: components["schemas"]["safety"];
      };
      /** Make all hubs refuse a device */
      revoke_device: {
        name: string;
      };
      /** Find items by fields, text and vector similarity */
      search: {
        after?: string;
        /** Default: false */
        allow_stale?: boolean;
        /** Default: 100 */
        candidates?: number;
        cursor?: string;
        filter?: {
          [key: string]: components["schemas"]["json"];
        };
        index: string;
        /** Default: 10 */
        limit?: number;
        /**
         * Default: "any"
         */
        match?: "any" | "all" | "phrase" | "fts5";
        /** Default: 0 */
        offset?: number;
        /** Default: "" */
        order?: string;
        /** Default: "/" */
        path?: string;
        /** Default: "" */
        prefix?: string;
        /** Default: "/" */
        select?: string;
        space: string;
        /** Default: "" */
        text?: string;
        /** Default: 10000 */
        timeout_ms?: number;
        /** Default: true */
        values?: boolean;
        vector?:
          | {
              [key: string]: string;
            }
          | number[];
      };
      /** List or search sessions, one page at a time */
      sessions: {
        cursor?: string;
        /** Default: 100 */
        limit?: number;
        /** Default: "/sessions" */
        path?: string;
        /** Default: false */
        recent?: boolean;
        /** Default: 0 */
        since_ms?: number;
        space: string;
        /** Default: "" */
        step?: string;
        /** Default: "" */
        text?: string;
        /** Default: "" */
        tool?: string;
      };
      /** List the open spaces */
      spaces: {
        after?: string;
        /** Default: false */
        awake?: boolean;
        /** Default: 1000 */
        limit?: number;
        /** Default: "" */
        prefix?: string;
      };
      /** Show the node's spaces and the replication state of its peers */
      status: {
        after?: string;
        /** Default: false */
        awake?: boolean;
        /** Default: 1000 */
        limit?: number;
        /** Default: "" */
        prefix?: string;
      };
      /** Shut down the process cleanly */
      stop: Record<string, never>;
      /** Return the messages, branches and pending approvals of a thread */
      thread: {
        /** Default: "" */
        branch?: string;
        cursor?: string;
        /** Default: 100 */
        limit?: number;
        path: string;
        space: string;
        /** Default: 4000 */
        text_bytes?: number;
      };
      /** List the threads of the framework adapters, one page at a time */
      threads: {
        cursor?: string;
        /** Default: 100 */
        limit?: number;
        /** Default: false */
        pending?: boolean;
        /** Default: "" */
        prefix?: string;
        space: string;
        thread?: string;
      };
      /** Return a causal token for the node's current state */
      token: {
        space: string;
      };
      /** Show message and byte counters */
      traffic: Record<string, never>;
      /** Undo the author's latest event at a path */
      undo: {
        /** Default: "" */
        note?: string;
        /** Default: "/" */
        path?: string;
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
        wait?: components["schemas"]["safety"];
      };
      /** Store the content of an attachment, whole or in parts */
      upload: {
        data: string;
        /** Default: false */
        more?: boolean;
        /** Default: 0 */
        offset?: number;
        space: string;
        /** Default: "" */
        upload?: components["schemas"]["upload_id"];
      };
      /** Wait until all members have this node's writes, and it has theirs */
      wait_members: {
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
      };
      /** Wait until a write reaches the requested durability */
      wait_receipt: {
        dot?: components["schemas"]["dot"];
        space: string;
        /** Default: 10000 */
        timeout_ms?: number;
        token?: string;
        wait: components["schemas"]["safety"];
      };
      /** Wait until the node has applied all writes in a causal token */
      wait_token: {
        /** Default: 10000 */
        timeout_ms?: number;
        token: string;
      };
      /** Stream changes at or below a path */
      watch: {
        /** Default: "/" */
        path?: string;
        position?: string;
        space: string;
        /** Default: true */
        values?: boolean;
      };
      /** Return the access rule of the caller's token */
      whoami: Record<string, never>;
      /** Show the writes that produced a value, and those that it superseded */
      why: {
        /** Default: "/" */
        path?: string;
        space: string;
      };
      /** Map replica ids to node names */
      writers: {
        /** Default: "/" */
        path?: string;
        space: string;
      };
    };
    responses: {
      admit_member: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      apply: {
        dot: components["schemas"]["dot"] | null;
        exclusive?: boolean;
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        repeated?: boolean;
        results?: ({
          amount?: components["schemas"]["amount"];
          attempt?: number;
          id?: string;
          reported?: string;
          value?: components["schemas"]["json"];
        } | null)[];
        token: string;
      };
      at: {
        /** The id of the request, if it had one. */
        id?: unknown;
        json: components["schemas"]["json"];
        ok: boolean;
        token: string;
      };
      attachment: {
        complete: boolean;
        erased: boolean;
        holders: string[];
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        problem: string | null;
        received: number;
        required: boolean;
        sha256: string;
        size: number;
      };
      attachment_devices: {
        have: string[];
        /** The id of the request, if it had one. */
        id?: unknown;
        lack: string[];
        ok: boolean;
      };
      best_node: {
        /** The id of the request, if it had one. */
        id?: unknown;
        nodes: {
          name: string;
          region: string;
        }[];
        ok: boolean;
      };
      branches: {
        forks: {
          apart_ms: number;
          conflicts: {
            path: string;
            rule: string;
            writes: components["schemas"]["rival_write"][];
          }[];
          sides: {
            events: components["schemas"]["commit"][];
            node: string | null;
          }[][];
        }[];
        /** The id of the request, if it had one. */
        id?: unknown;
        looked_at: number;
        missing: boolean;
        more: boolean;
        ok: boolean;
      };
      children: {
        children: {
          name: string;
          type: string;
        }[];
        /** The id of the request, if it had one. */
        id?: unknown;
        more: boolean;
        ok: boolean;
      };
      close_space: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      commands: {
        commands: {
          answers: string;
          command: string;
          does: string;
          fields: components["schemas"]["field"][];
        }[];
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        operations: {
          fields: components["schemas"]["field"][];
          op: string;
        }[];
      };
      confirm_restore: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      connect: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      create_index: {
        dot: components["schemas"]["dot"] | null;
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        token: string;
      };
      delete_space: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      devices: {
        devices: {
          held: number;
          hub: string;
          lag: number;
          name: string;
          problems: string[];
          reason: string;
          reported_ms: number | null;
          since_ms: number | null;
          state: "behind" | "offline" | "invited" | "revoked" | "elsewhere" | "synced";
          unsent: number;
        }[];
        /** The id of the request, if it had one. */
        id?: unknown;
        matching: number;
        ok: boolean;
        summary: {
          [key: string]: number;
        };
      };
      diff: {
        differences: {
          after?: components["schemas"]["json"];
          before?: components["schemas"]["json"];
          path: string;
        }[];
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      discard_held: {
        dot: components["schemas"]["dot"] | null;
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        token: string;
      };
      download: {
        data: string;
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        size: number;
      };
      drop_index: {
        dot: components["schemas"]["dot"] | null;
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        token: string;
      };
      drop_space: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      erase: {
        dot: components["schemas"]["dot"] | null;
        erasure: string;
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        token: string;
      };
      erasures: {
        erasures: {
          author: string;
          done_ms: {
            [key: string]: number;
          };
          erasure: string;
          lost: {
            [key: string]: string;
          };
          note: string;
          open: string[];
          time_ms: number;
        }[];
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      export: {
        /** The id of the request, if it had one. */
        id?: unknown;
        json: components["schemas"]["json"];
        ok: boolean;
      };
      feed: {
        cursor: string;
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        steps: (components["schemas"]["feed_event"] | components["schemas"]["feed_gap"])[];
      };
      health: {
        healthy: boolean;
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        reasons: string[];
        remarks: string[];
      };
      held: {
        held: {
          id: string;
          node: string;
          path: string;
          reason: "entry_expired" | "counter_reset" | "element_removed" | "diverged" | "lost_by_hubs";
          space: string;
          time_ms: number;
          value: components["schemas"]["json"];
        }[];
        /** The id of the request, if it had one. */
        id?: unknown;
        matching: number;
        next: string | null;
        ok: boolean;
      };
      hello: {
        /** The id of the request, if it had one. */
        id?: unknown;
        name: string;
        ok: boolean;
        pid: number;
        protocol: number;
        time_ms: number;
        version: string;
      };
      history: {
        begins_ms?: number;
        events: components["schemas"]["past_event"][];
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      indexes: {
        /** The id of the request, if it had one. */
        id?: unknown;
        indexes: {
          bytes: number;
          definition: {
            fields?: {
              [key: string]: string;
            };
            path: string;
            stemming?: "english" | "none";
            text?: string[];
            vector?: {
              dimensions: number;
              path: string;
            };
          } | null;
          error: {
            code: string;
            message: string;
            where: string;
          } | null;
          graph_vectors: number;
          items: number;
          name: string;
          rejected: number;
          rejection: {
            code: string;
            message: string;
            where: string;
          } | null;
          state: "building" | "ready" | "failed";
          vectors: number;
        }[];
        ok: boolean;
      };
      invite_device: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        token: string;
      };
      link: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      members: {
        all_members: components["schemas"]["member"][];
        changes: {
          name: string;
          time_ms: number;
          what: string;
        }[];
        current: boolean;
        devices: {
          [key: string]: number;
        };
        /** The id of the request, if it had one. */
        id?: unknown;
        members: components["schemas"]["member"][];
        ok: boolean;
      };
      merge_cluster: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      metrics: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        text: string;
      };
      open: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      preview_revert: {
        cells: number;
        changes: {
          after?: components["schemas"]["json"];
          before?: components["schemas"]["json"];
          path: string;
        }[];
        event: string;
        /** The id of the request, if it had one. */
        id?: unknown;
        kept: {
          path: string;
          reason: string;
        }[];
        ok: boolean;
        redone: boolean;
      };
      read: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        results: ({
          type: string;
          value: components["schemas"]["json"];
        } | null)[];
        token: string;
      };
      reapply_held: {
        dot: components["schemas"]["dot"] | null;
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        token: string;
      };
      reclaim_ownership: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      reclaim_rights: {
        dot: components["schemas"]["dot"] | null;
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        reclaimed: number;
        token: string;
      };
      redo: {
        cells: number;
        dot: components["schemas"]["dot"] | null;
        event: string;
        /** The id of the request, if it had one. */
        id?: unknown;
        kept: {
          path: string;
          reason: string;
        }[];
        ok: boolean;
        redone: boolean;
        token: string;
      };
      remove_device: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      remove_in_steps: {
        dot: components["schemas"]["dot"] | null;
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        token: string;
      };
      remove_member: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      repair_space: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      require_attachment: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      revert: {
        cells: number;
        dot: components["schemas"]["dot"] | null;
        event: string;
        /** The id of the request, if it had one. */
        id?: unknown;
        kept: {
          path: string;
          reason: string;
        }[];
        ok: boolean;
        redone: boolean;
        token: string;
      };
      revoke_device: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      search: {
        hits: {
          path: string;
          position?: number;
          score?: number;
          snippet?: {
            match: boolean;
            text: string;
          }[];
          value?: components["schemas"]["json"];
        }[];
        /** The id of the request, if it had one. */
        id?: unknown;
        next: string | null;
        ok: boolean;
        stale: boolean;
        token: string;
      };
      sessions: {
        /** The id of the request, if it had one. */
        id?: unknown;
        looked_at: number;
        next: string | null;
        ok: boolean;
        sessions: {
          id: string;
          match: {
            text: string;
            turn?: number;
          } | null;
          time_ms: number;
          title: string;
          turns: number;
        }[];
      };
      spaces: {
        /** The id of the request, if it had one. */
        id?: unknown;
        next: string | null;
        ok: boolean;
        spaces: {
          dormant: boolean;
          durable: boolean;
          name: string;
        }[];
        totals: {
          awake: number;
          dormant: number;
        } | null;
      };
      status: {
        cluster: string;
        counters: {
          [key: string]: number;
        };
        devices: {
          [key: string]: number;
        };
        directory: string;
        http: string;
        hubs: {
          [key: string]: {
            endpoint: string;
            keys: string[];
          };
        };
        /** The id of the request, if it had one. */
        id?: unknown;
        keys_unchecked: string;
        links_down: string[];
        listen: string;
        metrics: string;
        name: string;
        next: string | null;
        next_elsewhere: string | null;
        ok: boolean;
        pid: number;
        redis: string;
        refused: string[];
        repaired_clocks: string[];
        set_aside_store: string;
        spaces: {
          catch_up: {
            peer: string;
            percent: number;
            phase: string;
            seconds_left: number | null;
            text: string;
          } | null;
          cells: number;
          clock: components["schemas"]["clock"];
          dormant: boolean;
          durable: boolean;
          durable_clock: components["schemas"]["clock"];
          hash: string;
          name: string;
          peers: {
            alive: boolean;
            applied: components["schemas"]["clock"];
            carries: boolean;
            durable: components["schemas"]["clock"];
            idle: boolean;
            lag: number;
            name: string;
            replica: string | null;
            silent_ms: number | null;
            trouble: string;
          }[];
          replica: string;
          token: string;
          touches: number;
          waiting_events: number;
        }[];
        spaces_elsewhere: {
          [key: string]: string[];
        };
        storage: {
          bytes: number;
          commits: number;
          file_bytes: number;
          unwritten_ms: number;
          writing_ms: number;
        };
        storage_error: string;
        totals: {
          awake: number;
          dormant: number;
        };
        traffic: {
          [key: string]: number;
        };
        version: string;
        wrong_clocks: string[];
      };
      stop: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      thread: {
        adapter: string;
        branch: string;
        branches: {
          abandoned: boolean;
          id: string;
          time_ms: number;
        }[];
        /** The id of the request, if it had one. */
        id?: unknown;
        messages: {
          answers?: string;
          calls?: {
            approval: boolean;
            arguments: string;
            id: string;
            name: string;
          }[];
          follows?: string;
          id?: string;
          name?: string;
          role: string;
          text: string;
          time_ms?: number;
        }[];
        next: string | null;
        notes: string[];
        ok: boolean;
        path: string;
        pending: {
          approval: boolean;
          arguments: string;
          id: string;
          name: string;
        }[];
        scope: string[];
        state: {
          name: string;
          text: string;
        }[];
        thread: string;
        time_ms: number;
      };
      threads: {
        /** The id of the request, if it had one. */
        id?: unknown;
        next: string | null;
        ok: boolean;
        threads: {
          adapter: string;
          approvals: number;
          branches: number;
          path: string;
          preview: string;
          scope: string[];
          thread: string;
          time_ms: number;
        }[];
      };
      token: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        token: string;
      };
      traffic: {
        bytes_received: number;
        bytes_sent: number;
        /** The id of the request, if it had one. */
        id?: unknown;
        messages_dropped: number;
        messages_received: number;
        messages_refused: number;
        messages_sent: number;
        ok: boolean;
        peers_refused: number;
      };
      undo: {
        cells: number;
        dot: components["schemas"]["dot"] | null;
        event: string;
        /** The id of the request, if it had one. */
        id?: unknown;
        kept: {
          path: string;
          reason: string;
        }[];
        ok: boolean;
        redone: boolean;
        token: string;
      };
      upload: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        reference: components["schemas"]["attachment"] | null;
      };
      wait_members: {
        absent: string[];
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        token: string;
      };
      wait_receipt: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      wait_token: {
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
      };
      whoami: {
        expires_ms?: number;
        /** The id of the request, if it had one. */
        id?: unknown;
        may: "read" | "write" | "operate";
        name: string;
        ok: boolean;
        paths: string[];
        spaces: string[];
      };
      why: {
        begins_ms?: number;
        history: boolean;
        /** The id of the request, if it had one. */
        id?: unknown;
        ok: boolean;
        reasons: {
          at?: number;
          by: components["schemas"]["commit"] | null;
          count?: number;
          left?: boolean;
          overwrote?: {
            by: components["schemas"]["commit"] | null;
            left?: boolean;
            value?: components["schemas"]["value"];
          }[];
          path: string;
          value: components["schemas"]["value"];
          values?: components["schemas"]["value"][];
        }[];
        superseded: {
          by: components["schemas"]["commit"] | null;
          json: components["schemas"]["json"];
          node?: string;
          path: string;
          time_ms?: number;
        }[];
      };
      writers: {
        /** The id of the request, if it had one. */
        id?: unknown;
        nodes: {
          [key: string]: string;
        };
        ok: boolean;
      };
    };
    amount: Integer;
  };
  responses: never;
  parameters: never;
  requestBodies: never;
  headers: never;
  pathItems: never;
}
