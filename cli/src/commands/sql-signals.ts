/** Lets the process end while SQLite blocks its event loop, because better-sqlite3 cannot interrupt a statement. */
import { Worker } from 'node:worker_threads'
import { isIgnored } from '@synod/cluster/process/hangup.ts'
import { runnersAbove } from '../program/package-runner.ts'

/** A listener, such as the shutdown hook of the user's module, would have to wait for the end of the statement. */
export function restoreDefaultSignals(): void {
  process.removeAllListeners('SIGINT').removeAllListeners('SIGTERM')
}

const watcher = `
  const { existsSync } = process.getBuiltinModule('node:fs')
  const { workerData: pids } = process.getBuiltinModule('node:worker_threads')
  setInterval(() => pids.every(pid => existsSync('/proc/' + pid)) || process.kill(process.pid, 'SIGTERM'), 1000)`

/** Like `endWithRunner`, but in a thread. Otherwise an endless statement would outlive the `npx` that a user has killed. */
export function watchRunners(): void {
  const pids = runnersAbove(process.ppid).map(({ pid }) => pid)
  if (pids.length > 0 && !isIgnored('SIGHUP'))
    new Worker(watcher, { eval: true, workerData: pids, execArgv: [] }).unref()
}
