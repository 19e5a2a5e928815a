/** `pnpm bench cost`: the instructions and the allocation of each operation. The counts repeat on a busy machine. */
import { spawnSync } from 'node:child_process'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { checkOut } from '../../test/releases/released.ts'
import type { BenchReport } from '../figures/figure.ts'
import type { Value } from '../figures/value.ts'
import { atExit } from '../harness/cleanup.ts'
import type { BenchOptions } from '../harness/options.ts'
import { programsOf } from '../harness/programs.ts'
import { type Part, partOf } from './callgrind.ts'
import { type Cost, count } from './count.ts'
import { costWorkloads, type WorkloadName } from './workloads.ts'

export const costParts = ['single', 'replicated'] as const
const replicatedWorkloads: readonly WorkloadName[] = ['increment', 'increments', 'idle']
const places = { single: ['1 process'], replicated: ['leader of 3', 'follower'] }

export async function benchCost(options: BenchOptions): Promise<BenchReport> {
  const { against, parts = costParts, functions = 0, progress } = options
  const report = { bench: 'cost', title: 'instructions and allocation of one operation', figures: [] }
  if (spawnSync('valgrind', ['--version']).error !== undefined)
    return { ...report, notes: ['Nothing was counted: install valgrind with apt-get install valgrind'] }
  const libraries = [programsOf().library]
  if (against !== undefined) {
    progress(`building ${against}`)
    const checkout = await checkOut(against)
    atExit(() => removeFolder(checkout))
    libraries.push(programsOf(checkout).library)
  }
  const values: Value[] = []
  for (const part of costParts.filter(one => parts.includes(one))) {
    const all = part === 'single' ? (Object.keys(costWorkloads) as WorkloadName[]) : replicatedWorkloads
    const workloads = all.filter(name => options.workloads?.includes(name) ?? true)
    if (workloads.length === 0) continue
    progress(`cost: ${part}`)
    const [ours, theirs] = await Promise.all(
      libraries.map(library => count(library, part === 'single' ? 1 : 3, workloads)),
    )
    for (const [member, place] of places[part].entries()) {
      for (const [at, name] of workloads.entries()) {
        const [cost, other] = [ours?.[member]?.[at] as Cost, theirs?.[member]?.[at]]
        const peer = other && { name: `Synod ${against}`, cost: other }
        values.push(...valuesOf(`${place}: ${costWorkloads[name].title}`, cost, peer, functions))
      }
    }
  }
  const notes = [
    "Instructions are those of all threads, without the kernel, and without V8's collector and compilers.",
  ]
  return { ...report, values, notes }
}

function sumOf({ instructions }: Cost, part: Part): number {
  return [...instructions].reduce((sum, [name, count]) => (partOf(name) === part ? sum + count : sum), 0)
}

/** `functions`: how many to list. With a peer, they are those that differ most, and otherwise the largest. */
function valuesOf(
  title: string,
  ours: Cost,
  peer: { readonly name: string; readonly cost: Cost } | undefined,
  functions: number,
): Value[] {
  const value = (what: string, unit: Value['unit'], read: (cost: Cost) => number): Value => ({
    what,
    unit,
    ours: read(ours),
    ...(peer && { peer: { name: peer.name, value: read(peer.cost) } }),
  })
  const difference = (one: Value): number => Math.abs(one.ours - (one.peer?.value ?? 0))
  const listed = [...new Set([...ours.instructions.keys(), ...(peer?.cost.instructions.keys() ?? [])])]
    .filter(name => partOf(name) === 'work')
    .map(name => value(`    ${name.slice(0, 80)}`, 'instructions', cost => cost.instructions.get(name) ?? 0))
    .sort((left, right) => difference(right) - difference(left))
  return [
    value(title, 'instructions', cost => sumOf(cost, 'work')),
    ...listed.slice(0, functions),
    value('  in the collector', 'instructions', cost => sumOf(cost, 'collector')),
    value('  in the compilers', 'instructions', cost => sumOf(cost, 'compiler')),
    value('  allocated', 'B', cost => cost.allocatedBytes),
  ]
}
