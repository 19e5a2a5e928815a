/**
 * The program that the launcher spawns: `node main.ts <node.yaml> [--begin]`. By hand, use `cluster node --config <node.yaml>`.
 */
import { enableCompileCache } from 'node:module'

// Before anything else is loaded, so that the next start of this code is faster.
enableCompileCache()
const { runNode } = await import('./process.ts')
await runNode(process.argv[2] ?? 'node.yaml', process.cwd(), {
  begin: process.argv[3] === '--begin',
  hasLauncher: true,
})
