/** Seeds for the property tests. REJOIN_SEEDS=FIRST..LAST selects others. */
export function seeds(count) {
  const [first, last] = process.env.REJOIN_SEEDS?.split("..").map(Number) ?? [1, count];
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
}

/** Returns a function that draws an integer below its argument. */
export function generator(seed) {
  let state = (seed * 1_000_003) % 2_147_483_647;
  return (bound) => {
    state = (state * 48_271) % 2_147_483_647;
    return Math.floor((state / 2_147_483_647) * bound);
  };
}
