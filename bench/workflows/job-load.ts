/** The load that Synod and its baselines share. Each process both enqueues and runs jobs. */
export interface JobProcess {
  /** Resolves to the number of jobs. Each is enqueued by its own durable call. */
  enqueue(seconds: number): Promise<number>
  /** How often this process has called the handler. */
  handled(): Promise<number>
  /** Whether all jobs have completed and have been deleted. */
  isDrained(): Promise<boolean>
}

export const producersPerProcess = 21
export const jobsPerProcess = 100
/** The shortest retention that Synod and pg-boss accept. */
export const retentionSeconds = 1
export const payload = { to: 'ada@example.com', template: 'welcome' }

export async function produce(seconds: number, enqueue: () => Promise<unknown>): Promise<number> {
  const untilMs = performance.now() + seconds * 1_000
  let jobs = 0
  const producer = async (): Promise<void> => {
    for (; performance.now() < untilMs; jobs++) await enqueue()
  }
  await Promise.all(Array.from({ length: producersPerProcess }, producer))
  return jobs
}
