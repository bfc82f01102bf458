// Waiting on conditions.

/** A condition that has not come about by then never will: the slowest of them takes some seconds on a busy machine. */
const PATIENCE_MILLIS = 240_000;
/** How often a condition is looked at. */
const LOOK_MILLIS = 50;

/** Looks until there is something to see, and gives that. */
export async function until(what, look, millis = LOOK_MILLIS) {
  const began = Date.now();
  for (;;) {
    const seen = await look();
    if (seen) return seen;
    if (Date.now() - began > PATIENCE_MILLIS) throw new Error(`in vain: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, millis));
  }
}
