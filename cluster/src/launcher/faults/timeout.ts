/** How long the launcher waits for the effect of a fault. A node with a long log needs up to a minute to start. */
export const effectTimeoutMs = 120_000
/** For its clients, which must outwait the launcher to receive its error. */
export const effectRequestTimeoutMs: number = effectTimeoutMs + 30_000
