/**
 * Backups of a bank, collected at random moments while money moves between groups. In half of the runs shards do, too, and
 * groups begin and end. Each backup has all the money that was put in, whatever fails meanwhile. When the faults end, a
 * backup succeeds.
 */
import { locate, type ShardMap, valuesIn } from '@synod/actors'
import { assert } from '@synod/runtime/protocol'
import type { Application, ApplicationNode } from '@synod/runtime/simulation'
import { finished } from '../../../actors/src/replicated/store/walk.ts'
import { collect } from '../../../cluster/src/backup/collect.ts'
import type { BackupFrame } from '../../../cluster/src/backup/format.ts'
import { loadGroupStates } from '../../../cluster/src/backup/group-states.ts'
import { regrouped } from '../../../cluster/src/backup/regrouped.ts'
import { type Asking, currentMap } from '../../../cluster/src/node/members/directory.ts'
import { Failure } from '../../../cluster/src/process/failure.ts'
import { loseMemory } from '../amnesia.ts'
import { Clients } from '../clients.ts'
import { corruptStateFiles } from '../corruption.ts'
import { drawTuning } from '../drawn-tuning.ts'
import { groupGoals, memoryGoals } from '../goals.ts'
import { leaderOf } from '../group-status.ts'
import { MapChanger } from '../map-changer.ts'
import { someReshaping } from '../map-changes.ts'
import { settles, startSharded } from '../sharded.ts'
import type { Run, Suite } from '../suite.ts'
import { Bank } from '../workloads/bank.ts'

async function runCuts(run: Run): Promise<void> {
  const { random } = run
  const size = random.pick([1, 3, 3, 3, 5])
  const drawn = {
    size,
    shards: random.integer(2, 4),
    clients: run.clients(random.integer(1, 8)),
    faultsMs: random.integer(1500, 5000),
    tuning: drawTuning(random),
    amnesia: size > 1 && random.chance(0.2),
  }
  const { sim, map } = startSharded(run, ['bank'], drawn)
  const bank = new Bank({ sim, random: random.fork('workload'), reached: goal => run.reached(goal) })
  const clients = new Clients(run, bank, drawn.clients, drawn.faultsMs + 500)
  run.setup.mix = run.faults(() => leaderOf(sim, random.pick(Object.keys(map.groups))))
  corruptStateFiles(run, drawn.faultsMs)
  const changer = new MapChanger(run, map, drawn.faultsMs, (now, own) => someReshaping(sim, now, own))
  if (drawn.amnesia) loseMemory(run, changer.everGroups, drawn.faultsMs)
  // This draw has its own random stream, so that the other draws stay the same.
  const moves = run.random.fork('moves').chance(0.5)
  if (moves) changer.begin(300)
  sim.at(drawn.faultsMs, () => sim.heal())
  await sim.play(async app => {
    for (let isWhole = false; !isWhole || sim.now < drawn.faultsMs; ) {
      await app.sleep(random.between(0, 300))
      isWhole = await backUp(run, map, bank, app)
    }
  })
  sim.run(() => clients.done && (!moves || changer.isDone), { maxMs: 180_000 })
  settles({ sim, map: changer.map })
  clients.finish()
}

/** Long after the faults. */
const delaysEndMs = 30_000

/** False if a group could not take part. */
async function backUp(run: Run, map: ShardMap, bank: Bank, app: Application): Promise<boolean> {
  const { sim, random } = run
  // The first transaction that commits opens all accounts.
  const isOpen = run.goals.has('committed')
  const ends = new Map<string, number>()
  async function* noted(frames: AsyncIterable<BackupFrame>): AsyncIterable<BackupFrame> {
    for await (const frame of frames) {
      if (frame.type === 'group') ends.set(frame.group, frame.cut)
      yield frame
    }
  }
  const door = app.through(random.pick(sim.nodes))
  // So groups take their parts at different times. In the end nobody is held up: with many groups, these delays add up
  // to more than the half second after which some runs drop a capture (`snapshotIdleMs`).
  const ask: ApplicationNode['ask'] = async (...request) => {
    if (sim.now < delaysEndMs && random.chance(0.3)) await app.sleep(random.between(0, 100))
    return door.ask(...request)
  }
  const now = async () => {
    const found = await currentMap({ ask } as Asking, map)
    if (found.source !== 'directory') throw new Failure('the directory has no leader')
    return found.map
  }
  const frames = collect({ ask, outside: app }, { cluster: 'bank', map: now, madeMs: 0 })
  const copies = await loadGroupStates(noted(frames)).catch((error: unknown) => {
    if (error instanceof Failure) return undefined
    throw error
  })
  run.reached(copies === undefined ? 'backup: none' : 'backup: whole')
  if (copies === undefined) return false
  const groups = [...copies.groups.values()]
  const balances = groups.flatMap(({ store }) => [...valuesIn(store, 'bank', '')].map(([, value]) => value))
  if (balances.length > 0) bank.conserved(balances as number[])
  else assert(!isOpen, 'bank: a backup has no accounts')
  if (groups.some(({ group, position }) => position.slot > (ends.get(group) ?? 0))) {
    run.reached('backup: finished a transaction')
  }
  // [BU5] In a new cluster, each account is where its map says.
  const restored = finished(regrouped(copies, map)).flatMap(({ group, store }) =>
    [...valuesIn(store, 'bank', '')].map(([key]) => locate(map, 'bank', key)?.group === group),
  )
  assert(
    restored.length === balances.length && restored.every(Boolean),
    'bank: a restored account is in the wrong group',
  )
  return true
}

export const cuts: Suite = {
  name: 'cuts',
  about: 'backups while money moves between groups: each has all of it, and one succeeds after the faults',
  maxSeeds: 30,
  goals: [
    'finished',
    'backup: whole',
    'backup: none',
    'backup: finished a transaction',
    'shard moves',
    'group begins',
    'fault: state file: snapshot closed',
    ...groupGoals,
    ...memoryGoals,
  ],
  planted: ['cutNotMarked'],
  run: runCuts,
}
