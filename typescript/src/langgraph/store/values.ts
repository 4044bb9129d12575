// The JSON text of an item's value. Like the Python store, it holds 64-bit integers exactly.
import { RejoinError } from "../../errors.js";
import { parseWithIntegers, randomId } from "../../json.js";

const fits64Bits = (integer: bigint): boolean => integer >= -(2n ** 63n) && integer < 2n ** 64n;

/** An integer is a `bigint` if a number cannot represent it safely. Only a double can have exceeded 64 bits. */
export function valueOf(text: string): unknown {
  return parseWithIntegers(text, (digits) => (fits64Bits(BigInt(digits)) ? BigInt(digits) : Number(digits)));
}

/** Like `JSON.stringify`, but it accepts a `bigint`, and a large number is read back as a number. */
export function textOf(value: unknown, indent?: number): string {
  let marker: string | undefined;
  const literal = (text: string): string => (marker ??= randomId().replaceAll("+", "-")) + text;
  const replacer = (key: string, part: unknown): unknown => {
    if (typeof part === "bigint") {
      if (fits64Bits(part)) return literal(String(part));
      throw new RejoinError("out_of_range", "an integer in an item is limited to 64 bits; store it as a string", key);
    }
    const isLarge = Number.isInteger(part) && !Number.isSafeInteger(part);
    return isLarge ? literal((part as number).toExponential()) : part;
  };
  const text = JSON.stringify(value, replacer, indent);
  return marker ? text.replace(new RegExp(`"${marker}([^"]+)"`, "g"), "$1") : text;
}
