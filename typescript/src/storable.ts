// Lets writes accept interfaces. TypeScript gives them no index signature, so they are not assignable to `Value`.
// The writes use overloads, because inference for `Value | Storable<T>` fails if the argument is a union.
import type { Scalar, Value } from "./json.js";
import type { Schemas } from "./protocol.js";

/** `T` with `never` in place of each part that cannot be stored, such as a method of a `Date` or a `Map`. */
type Checked<T> = T extends Value
  ? T
  : T extends readonly (infer Element)[]
    ? readonly Checked<Element>[]
    : T extends undefined | symbol | ((...args: never) => unknown)
      ? never
      : [keyof T] extends [never] // `object` or `unknown`
        ? never
        : { [K in keyof T]: K extends symbol ? never : Checked<T[K]> | Extract<T[K], undefined> };

/** `T` if it consists only of values, including interfaces, readonly arrays and optional properties. */
export type Storable<T> = T & Checked<T>;

/** `T` if it can replace a value of type `V`. */
export type StorableAs<T, V> = Value[] extends V
  ? Storable<T>
  : Record<string, Value> extends V
    ? Storable<T> & (T extends Scalar | readonly unknown[] ? never : unknown)
    : never;

/** A list in which each element has its own type. */
export type Storables<T extends unknown[]> = { [I in keyof T]: Storable<T[I]> };

/** Operations in which each has its own type of value. */
export type Operations<T extends unknown[]> = { [I in keyof T]: Holding<Schemas["operation"], T[I]> };

type Holding<Fields, T> = {
  [K in keyof Fields]: Value extends Fields[K]
    ? Storable<T>
    : Value[] extends Fields[K]
      ? Storable<T> & readonly unknown[]
      : K extends "ops" | "else"
        ? Holding<Schemas["operation"], T>[]
        : Fields[K];
};
