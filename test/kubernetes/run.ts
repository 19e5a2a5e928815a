/**
 * `pnpm test:kubernetes`: runs the commands of deploy/kubernetes/README.md against a real control plane, while clients
 * buy and write. Each step needs those before it, so the first one that fails ends the test.
 */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { ShardMap } from '@synod/actors'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { readArguments } from '../arguments.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, root, until } from '../processes/cluster.fixture.ts'
import { type Load, startLoad } from '../processes/load.fixture.ts'
import { ControlPlane } from './control-plane.ts'
import { Kubelet } from './kubelet.ts'

readArguments([], { usage: 'pnpm test:kubernetes' })

const shipped = join(root, 'deploy', 'kubernetes')
const page = readFileSync(join(shipped, 'README.md'), 'utf8')
const blocks = [...page.matchAll(/^```\n(.*?)\n```$/gms)].map(([, block = '']) => block.split('\n'))
assert.equal(blocks.length, 3, 'the page has commands to begin, to grow and to shrink')
const [begin = [], grow = [], shrink = []] = blocks

const folder = mkdtempSync(join(tmpdir(), 'synod-kubernetes-'))
const base = await freeBasePort()
const plane = new ControlPlane(folder, base + 5)
const kubelet = new Kubelet(plane, folder, base)
const url = kubelet.url('synod-0')
const loads: Load[] = []
const commandWithinMs = 300_000

async function run(...commands: readonly string[]): Promise<void> {
  for (const command of commands) {
    console.log(`    $ ${command}`)
    const [, pod, inner = ''] = /^kubectl exec (\S+) -- (.*)$/.exec(command) ?? []
    const { line, env } = pod === undefined ? { line: command, env: plane.env } : kubelet.inPod(pod, inner)
    const options = { cwd: shipped, env, timeout: commandWithinMs }
    const { stdout } = await promisify(execFile)('sh', ['-c', `exec ${line}`], options)
    console.log(stdout.trimEnd().replace(/^/gm, '      '))
  }
}

const synod = (words: string) =>
  `kubectl exec synod-0 -- synod ${words} --url 8001 --secret-file /secrets/cluster`

/** So many pods are ready, each of them has groups, and no other node has any. */
async function settled(count: number): Promise<void> {
  const pods = Array.from({ length: count }, (_, number) => `synod-${number}`).join()
  await until(`${pods} are ready`, () => kubelet.ready()?.join() === pods)
  await until(`the groups are on ${pods}`, async () => {
    const { groups } = (await (await asOwner(`${url}/admin/map`)).json()) as ShardMap
    return [...new Set(Object.values(groups).flatMap(({ members }) => members))].sort().join() === pods
  })
  // No pod is missed, also none that has left.
  await until('the verdict is fine', async () =>
    (await cli('status', '--url', url)).stdout.startsWith('Healthy.'),
  )
}

const steps: Readonly<Record<string, () => Promise<void>>> = {
  async 'three pods begin'() {
    await run(...begin)
    await settled(3)
    await run(`kubectl wait pdb/synod --for=jsonpath={.status.disruptionsAllowed}=1`)
    loads.push(await startLoad('shop', url, { create: true, keys: 50, users: 4 }))
    loads.push(await startLoad('append', url, { history: join(folder, 'append.jsonl'), users: 4 }))
  },
  async 'from three to five'() {
    await run(...grow)
    await settled(5)
  },
  async 'all restart in turn'() {
    await run('kubectl rollout restart statefulset synod', 'kubectl rollout status statefulset synod')
    await settled(5)
  },
  async 'from five to three'() {
    await run(...shrink)
    await settled(3)
  },
  async 'nothing is lost'() {
    for (const load of loads) {
      console.log(`    ${await load.end()} steps done; answers: ${load.reasons().join(', ')}`)
      assert.deepEqual(
        load.reasons().filter(reason => /^5\d\d$/.test(reason) && reason !== '503'),
        [],
      )
    }
    await run(synod('verify --wait 60'))
  },
}

// The programs end with this process.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(130))
let passed = 0
let failed = 0
try {
  await plane.start()
  const kubeletEnds = kubelet.run()
  for (const [name, step] of Object.entries(steps)) {
    console.log(`\n=== ${name}`)
    await Promise.race([step(), kubeletEnds])
    passed += 1
  }
} catch (error) {
  failed += 1
  console.log('FAILED:', error, `\nlogs and data are kept in ${folder}`)
}
await kubelet.stop()
await plane.stop()
if (failed === 0) rmSync(folder, { recursive: true })
console.log(`\n${passed} passed, ${failed} failed`)
process.exit(failed)
