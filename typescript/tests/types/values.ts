// Type-checked, never run: the writes that the compiler must accept, and those that it must reject.
import type { List, Log, Operation, Ref, Space, Storable, Transaction, Value, ValueRef } from "rejoin";

interface Address {
  readonly lines: readonly string[];
  position?: [number, number];
}

interface User {
  id: bigint;
  name: string & { readonly brand?: "name" };
  role: "admin" | "guest";
  photo: Uint8Array | null;
  nickname: string | undefined;
  addresses: Record<string, Address>;
  friends: User[];
  manager?: User;
  extra: Value;
}

interface Holder<T> {
  name: string;
  content: T;
}

declare const [space, t]: [Space, Transaction];
declare const [user, address, either, users]: [User, Address, User | Address | null, readonly User[]];
declare function holding<T>(): Holder<T>;

export function interfaces(): void {
  t.get("x").put(user);
  t.get("x").put(either);
  t.get("x").put(users);
  t.get("x").put({ user, list: [user, address, 1], tags: ["a"] as const });
  t.get("x").expect(user);
  t.get("x").expect(either ?? undefined);
  t.map("x").put(either ?? user);
  t.list("x").push(either);
  t.apply({ op: "put", path: "/x", value: either });
  t.map("x").put(user);
  t.map("x").put(holding<Holder<User[]>>());
  t.list("x").put(users);
  t.list("x").put([user, address, "text"]);
  t.list("x").push(user, address, 1);
  t.list("x").push(...users);
  t.list("x").insert(0, user, address);
  t.list("x").element(0).put(address);
  t.tree("x").node("n").put(address);
  t.apply({ op: "put", path: "/x", value: user }, { op: "push", path: "/y", values: [address] });
  void space.apply([
    { op: "put", path: "/x", value: user },
    { op: "remove", path: "/y" },
    { op: "when", if: [], ops: [{ op: "put", path: "/z", value: address }] },
  ]);
  void space.apply(users.map((value) => ({ op: "put" as const, path: "/x", value })));
  save(user);
}

function save<T>(value: Storable<T>): void {
  t.get("x").put<T>(value);
}

export function plainValues<T extends Value>(generic: T, value: Value, values: Value[], ops: Operation[]): unknown[] {
  t.get("x").put(generic);
  t.get("x").expect(undefined);
  t.map("x").put({ generic, value });
  t.map("x").put({});
  t.list("x").put([]);
  t.list("x").push(generic, ...values);
  t.apply(...ops);
  void space.apply(ops);
  void space.apply([]);
  void space.apply([...ops, { op: "put", path: "/x", value: generic }]);
  const [ref, list] = [t.get("x"), t.list("x")];
  values.forEach(ref.put.bind(ref));
  const put: Parameters<typeof ref.put> = [value];
  const push: Parameters<List<void>["push"]> = values;
  const apply: Parameters<Space["apply"]> = [ops];
  const refs: Ref<void, unknown>[] = [ref, list, t.map("x"), t.text("x")];
  const valueRefs: ValueRef<void>[] = [ref, t.map("x"), t.text("x"), t.counter("x")];
  const log: Log<void, Value> = list;
  return [put, push, apply, refs, valueRefs, log];
}

export function mistakes(unknown: unknown, object: object): void {
  // @ts-expect-error: a Date
  t.get("x").put(new Date());
  // @ts-expect-error: a Date in an interface
  t.map("x").put(holding<Holder<Date[]>>());
  // @ts-expect-error: a Date in a union
  t.map("x").put(holding<Date | string | undefined>());
  // @ts-expect-error: a Map
  t.get("x").put(holding<Map<string, string>>());
  // @ts-expect-error: a Set
  t.list("x").push(user, new Set([1]));
  // @ts-expect-error: a promise that was not awaited
  t.list("x").put([Promise.resolve(user)]);
  // @ts-expect-error: another typed array
  t.list("x").insert(0, new Float32Array());
  // @ts-expect-error: a function
  t.get("x").put(holding<() => void>());
  // @ts-expect-error: a function with properties
  t.get("x").put(Object.assign(() => {}, { size: 1 }));
  // @ts-expect-error: a symbol
  t.get("x").expect(holding<symbol>());
  // @ts-expect-error: undefined
  t.get("x").put(undefined);
  // @ts-expect-error: undefined in an array
  t.get("x").put([user, undefined]);
  // @ts-expect-error: unknown
  t.get("x").put(unknown);
  // @ts-expect-error: an unknown property
  t.get("x").put(holding<unknown>());
  // @ts-expect-error: any object
  t.get("x").put(object);
  // @ts-expect-error: a map is not an array
  t.map("x").put(users);
  // @ts-expect-error: a map is not a string
  t.map("x").put("text");
  // @ts-expect-error: a text is not a map
  t.text("x").put(user);
  // @ts-expect-error: a log holds scalars
  t.log("x").push(user);
  // @ts-expect-error: a Date in an operation
  t.apply({ op: "put", path: "/x", value: holding<Date>() });
  // @ts-expect-error: a register holds a scalar
  void space.apply([{ op: "set", path: "/x", value: user }]);
  // @ts-expect-error: a misspelt field
  void space.apply([{ op: "put", path: "/x", value: user, valeu: 1 }]);
  // @ts-expect-error: a missing field
  void space.apply([{ op: "put", path: "/x" }]);
  // @ts-expect-error: a Date through a generic function
  save(holding<Date>());
}
