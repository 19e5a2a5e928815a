/** The program that the launcher spawns: `node main.ts <dashboard.json>`. */
import { enableCompileCache } from 'node:module'
import { lowerPriority } from './priority.ts'

lowerPriority(process.pid)
// Before anything else is loaded, so that the next start of this code is faster.
enableCompileCache()
const { runDashboard } = await import('./process.ts')
await runDashboard(process.argv[2] ?? 'dashboard.json')
