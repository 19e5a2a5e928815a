/** `pnpm test:histories FOLDER`: see README.md. */
import { resolve } from 'node:path'
import { checkFolder } from './check-folder.ts'

const usage = `pnpm test:histories FOLDER

Runs the linearizability checker on the Jepsen register logs in FOLDER and its subfolders.
An expected.json beside the logs says which are linearizable: { "etcd_000.log": false }`

function main(args: readonly string[]): number {
  if (args.includes('--help') || args.includes('-h')) {
    console.log(usage)
    return 0
  }
  const [folder = ''] = args
  if (args.length !== 1 || folder === '' || folder.startsWith('-')) {
    console.error(`expected one folder and no options\n\n${usage}`)
    return 2
  }
  const counts = { passed: 0, failed: 0 }
  // pnpm runs scripts in the repository's root, and passes the caller's directory in INIT_CWD.
  for (const { path, problem } of checkFolder(resolve(process.env.INIT_CWD ?? '.', folder))) {
    console.log(problem === undefined ? `ok: ${path}` : `not ok: ${path}: ${problem}`)
    counts[problem === undefined ? 'passed' : 'failed']++
  }
  console.log(`\n${counts.passed} passed, ${counts.failed} failed`)
  return counts.failed === 0 ? 0 : 1
}

process.exitCode = main(process.argv.slice(2))
