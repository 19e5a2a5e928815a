/** The processes of an application, which call their own actors turn by turn. */
import { join } from 'node:path'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import type { AppLoad, AppLoadKind, AppResult } from '../loads/app-load.ts'
import type { Side } from '../put.ts'
import { keepScript } from './children.ts'
import { scratchFolder } from './cleanup.ts'
import { freePorts } from './ports.ts'

export const couriers = 600

/** `replicas`: as in `join`. */
export async function startApp(count: number, replicas?: number) {
  const folder = scratchFolder('app')
  const port = await freePorts(count)
  const names = Array.from({ length: count }, (_, at) => `n${at + 1}`)
  const members = Object.fromEntries(names.map((name, at) => [name, `127.0.0.1:${port + at}`]))
  const processes = names.map(name => ({ name, script: keepScript<AppResult>('./loads/app-load.ts') }))
  let results: readonly AppResult[] = []
  const sum = (of: (result: AppResult) => number | undefined) =>
    results.reduce((all, result) => all + (of(result) ?? 0), 0)
  const side = (work: AppLoadKind, accounts = work === 'contended' ? 6 : 10_000): Side => ({
    async measure({ callers, warmUpSeconds, seconds }) {
      const timeoutMs = (warmUpSeconds + seconds + 60) * 1_000
      const load = { work, warmUpSeconds, seconds, members, replicas, couriers, accounts }
      results = await Promise.all(
        processes.map(({ name, script }, at) => {
          const own = { name, callers: Math.floor((callers + at) / count), data: join(folder, name) }
          return script.ask({ ...load, ...own } satisfies AppLoad, timeoutMs)
        }),
      )
      return {
        rate: sum(({ rate }) => rate),
        p50Ms: sum(one => one.p50Ms) / count,
        p99Ms: sum(one => one.p99Ms) / count,
        serverCpuUs: sum(one => one.cpuUs) / sum(one => one.done - one.givenUp),
      }
    },
    stop: async () => undefined,
  })
  return {
    side,
    /** Of each process, after the last turn. */
    rows: () => results.map(({ rows }) => rows),
    async stop() {
      for (const { script } of processes) await script.stop()
      removeFolder(folder)
    },
  }
}
