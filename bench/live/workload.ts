/** What the processes of the live benchmark share. */
export interface LotState {
  title: string
  price: number
  /** Increases with each write. */
  version: number
}

export const newLot = (): LotState => ({ title: 'x'.repeat(100), price: 0, version: 0 })

export const watchedLots = 10_000
export const callers = 64

export async function inParallel(
  hasMore: (at: number) => boolean,
  run: (at: number) => Promise<unknown>,
): Promise<number> {
  let started = 0
  const loop = async (): Promise<void> => {
    while (hasMore(started)) await run(started++)
  }
  await Promise.all(Array.from({ length: callers }, loop))
  return started
}

export function during(seconds: number): () => boolean {
  const untilMs = performance.now() + seconds * 1_000
  return () => performance.now() < untilMs
}
