/** Timeouts only catch hangs. They are far longer than a passing test needs on an overloaded machine. */

/** Waiting for one condition: `expect.poll`, `vi.waitFor`, an assertion of Playwright. */
export const pollTimeoutMs = 60_000

/** A unit test, a browser test, or one of their hooks. */
export const testTimeoutMs = 300_000

/** A test or hook that runs real clusters. It spans many steps, whose own timeouts catch most hangs earlier. */
export const longTestTimeoutMs = 1_800_000

/** A stage of `pnpm test`. */
export const stageTimeoutMs = 7_200_000
