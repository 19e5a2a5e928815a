/** [MG1 to MG5] `app.check`: reads all data with given definitions, and changes nothing. */

import { isConstraintKey } from '@synod/actors'
import * as is from '@synod/cluster/config/option-rules.ts'
import { checkOptions } from '@synod/cluster/config/unknown-options.ts'
import { chunkType, jobsIn, journalOf } from '../../runs/jobs/model/chunks.ts'
import type { Saga } from '../../runs/journal/definition.ts'
import type { Journal } from '../../runs/journal/journal.ts'
import { isJournalState } from '../../runs/journal/journal-format.ts'
import type { SagaControl } from '../../runs/worker/control.ts'
import type { Records } from '../calls/initial-state.ts'
import { recordRows } from '../calls/version-record.ts'
import { type EntryName, parseEntryKey } from '../collections/model/format.ts'
import { type Actor, byType } from '../model/actors/definition.ts'
import { withEarlierDefaults } from '../model/actors/earlier-defaults.ts'
import { initialStateOf, sampleDelayMs } from '../model/actors/initial-state.ts'
import { actorIn } from '../model/actors/keys.ts'
import type { Registry } from '../model/actors/registry.ts'
import { isRow, type Row, treeIn } from '../model/actors/row.ts'
import type { StoredConstraint } from '../model/indexes/constraints.ts'
import { requirePositions } from '../model/indexes/index-values.ts'
import { internalTypes } from '../model/internal-types.ts'
import { hasRows } from '../queries/stored-rows.ts'
import { checkConstraints } from './constraints.ts'
import { type CurrentRow, currentRow, requireValidState, subjectOfUnreadable } from './current-row.ts'
import type { DeploymentEffects } from './deployment.ts'
import { DuplicateSearch } from './duplicates.ts'
import { compareIndexes } from './edited-indexes.ts'
import { EntryCheck } from './entries.ts'
import { memberDefinitions, versionsInUse } from './members.ts'
import { type DataProblem, Problems } from './problems.ts'
import { incompatibility, openJournalIn } from './runs.ts'
import { type DataScanOptions, type ScannedRow, Scanner, type ScannerPorts, scanRules } from './scanner.ts'
import { TypeCheck } from './type-check.ts'

/** The options of `check`. */
export interface DataCheckOptions extends DataScanOptions {
  /** The actor types to check. They need not be registered, and do not replace the registered ones. Default: the registered types. */
  // biome-ignore lint/suspicious/noExplicitAny: methods and states are private to each type.
  readonly actors?: readonly Actor<any, any>[] | undefined
  /** The same for job, workflow and saga types. */
  // biome-ignore lint/suspicious/noExplicitAny: the steps are private to each type.
  readonly runs?: readonly Saga<any>[] | undefined
}

/** The result of `check`. */
export interface DataCheck {
  /** Empty if the code can use all the data that was checked. */
  readonly problems: readonly DataProblem[]
  /** Findings that may be intended, such as a stored field that the code no longer declares. */
  readonly notes?: readonly DataProblem[]
  /** For each actor type, the indexes that a deployment builds, and whether it can be rolled back. */
  readonly deployment?: readonly DeploymentEffects[]
  /** For each type, the number of its stored actors or open runs, and of the actors that `migrate` would rewrite. */
  readonly checked: readonly { readonly type: string; readonly count: number; readonly outdated: number }[]
  /** Up to 100 types that have stored actors or open runs, but no definition in this check. */
  readonly unchecked: readonly { readonly type: string; readonly count: number }[]
}

export interface CheckPorts extends ScannerPorts {
  readonly registry: Registry
  readonly sagas: Pick<SagaControl, 'check'>
}

const maxUncheckedTypes = 100

export async function check(ports: CheckPorts, options: DataCheckOptions = {}): Promise<DataCheck> {
  checkOptions('check', options, { actors: is.definitions, runs: is.definitions, ...scanRules })
  const {
    actors: given = [...ports.registry.actors.values()],
    runs = [...ports.registry.runTypes.values()],
  } = options
  // These copies read the data even if they do not fit it, so no call may share them.
  const actors = given.map(actor => withEarlierDefaults(actor, {}))
  const scanner = new Scanner(ports, options, 'checking')
  const checker = new Checker(ports, scanner, actors, runs)
  return await scanner.run(actors, () => checker.run())
}

class Checker {
  readonly #ports: CheckPorts
  readonly #scanner: Scanner
  readonly #actors: ReadonlyMap<string, Actor>
  readonly #runs: ReadonlyMap<string, Saga>
  readonly #problems = new Problems()
  readonly #notes = new Problems()
  readonly #types = new Map<string, TypeCheck>()
  readonly #duplicates: DuplicateSearch
  readonly #entries: EntryCheck
  readonly #checked = new Map<string, { readonly type: string; count: number; outdated: number }>()
  readonly #unchecked = new Map<string, number>()

  constructor(ports: CheckPorts, scanner: Scanner, actors: readonly Actor[], runs: readonly Saga[]) {
    for (const type of byType<Actor | Saga>([...actors, ...runs]).keys())
      this.#checked.set(type, { type, count: 0, outdated: 0 })
    this.#ports = ports
    this.#scanner = scanner
    this.#actors = byType(actors)
    this.#runs = byType(runs)
    this.#duplicates = new DuplicateSearch(actors, scanner, this.#problems)
    this.#entries = new EntryCheck(scanner, this.#problems)
  }

  async run(): Promise<DataCheck> {
    const constraints = await checkConstraints(this.#actors.values(), this.#scanner, this.#problems)
    for (const actor of this.#actors.values()) await this.#startType(actor, constraints)
    await this.#scanner.pass(
      'checking',
      row => this.#visit(row),
      () => this.#entries.flush(),
    )
    const deployment = await this.#finishTypes()
    await this.#duplicates.report()
    for (const run of this.#runs.values()) if (run.workflow !== undefined) await this.#replay(run)
    return {
      problems: this.#problems.all,
      notes: this.#notes.all,
      deployment,
      checked: [...this.#checked.values()],
      unchecked: Array.from(this.#unchecked, ([type, count]) => ({ type, count })),
    }
  }

  async #startType(actor: Actor, constraints: readonly StoredConstraint[]): Promise<void> {
    const { type } = actor
    const { store } = this.#ports.lists
    const records = await this.#scanner.call(caller => store.readRows(recordRows(type), caller))
    try {
      const sample = initialStateOf(actor)
      await store.environment.sleep(sampleDelayMs)
      this.#types.set(type, new TypeCheck(actor, sample, records as Records, constraints))
    } catch (error) {
      this.#problems.add({ kind: 'definition', type }, [], error)
    }
  }

  async #finishTypes(): Promise<DeploymentEffects[]> {
    const { lists } = this.#ports
    const types = [...this.#types]
    if (types.length === 0) return []
    const members = await this.#scanner.call(caller => memberDefinitions(lists, caller))
    for (const [type] of types)
      await compareIndexes(this.#actors.get(type) as Actor, members, this.#scanner, this.#problems)
    await lists.store.environment.sleep(Math.max(...types.map(([, one]) => one.delayMs)))
    const effects: DeploymentEffects[] = []
    for (const [type, one] of types) {
      const isStored = await this.#scanner.call(caller => hasRows(lists, type, caller))
      const actor = this.#actors.get(type) as Actor
      const used = await this.#scanner.call(caller =>
        versionsInUse(lists, members, actor, one.rows.changedSteps, caller),
      )
      try {
        effects.push(one.finish({ problems: this.#problems, notes: this.#notes }, members, isStored, used))
      } catch (error) {
        this.#problems.add({ kind: 'definition', type }, [], error)
      }
    }
    return effects
  }

  #visit(row: ScannedRow): Promise<void> | undefined {
    const { type = '', key = '' } = actorIn(row.key) ?? {}
    const actor = this.#actors.get(type)
    if (actor !== undefined) this.#checkActor(actor, key, row)
    else if (type.includes('#')) {
      this.#checkCounter(type, key)
      return this.#checkEntries(row)
    } else if (type === chunkType) this.#checkChunk(row)
    // The library's metadata starts with a slash, and no actor's key does.
    else if (!row.key.startsWith('/') && !isConstraintKey(row.key) && !internalTypes.includes(type))
      this.#checkOther(type, key, openJournalIn(row.value), row.value)
    return undefined
  }

  #checkActor(actor: Actor, key: string, found: ScannedRow): void {
    const { type } = actor
    this.#scanner.done += 1
    let current: CurrentRow | undefined
    try {
      this.#types.get(type)?.visit(key, found.value as unknown as Row)
      current = currentRow(actor, key, found, { unique: () => '', allowsText: () => false })
    } catch (error) {
      this.#problems.add(subjectOfUnreadable(actor, error), [key], error)
    }
    this.#count(type, current !== undefined && current.puts.length > 0)
    if (current === undefined || current.row.isPlaceholder) return
    try {
      requireValidState(actor, key, current.row)
    } catch (error) {
      this.#problems.add({ kind: 'state', type }, [key], error)
    }
    for (const name of Object.keys(actor.definition.index ?? {})) {
      try {
        this.#duplicates.add(
          actor,
          name,
          key,
          requirePositions(actor, name, { row: found.key, kept: current.row }),
        )
      } catch (error) {
        this.#problems.add({ kind: 'index', type, name }, [key], error)
      }
    }
    for (const put of current.puts.slice(0, -1))
      if (put.op === 'put') this.#entries.checkNew(actor, parseEntryKey(put.key) as EntryName, put.value)
  }

  #checkCounter(rowType: string, key: string): void {
    const [type = '', name = ''] = rowType.split(/#(.*)/s)
    const rows = this.#types.get(type)?.rows
    if (rows?.lostCounters.includes(name) !== true) return
    const error = rows.counterError(key, name)
    this.#problems.add({ kind: error.kind, type, name }, [key], error)
  }

  #checkEntries({ key, value }: ScannedRow): Promise<void> | undefined {
    const name = parseEntryKey(key)
    const actor = name && this.#actors.get(name.type)
    return name && actor && this.#entries.checkStored(actor, name, value)
  }

  #checkChunk({ key, value }: ScannedRow): void {
    for (const job of jobsIn(key, value))
      if (job.completion === undefined) this.#checkOther(job.start.type, job.key, journalOf(job))
  }

  #checkOther(type: string, key: string, journal: Journal | undefined, value?: unknown): void {
    const run = this.#runs.get(type)
    if (run !== undefined && journal !== undefined) {
      this.#count(type, false)
      const problem = run.workflow === undefined ? incompatibility(run, journal) : undefined
      if (problem !== undefined) this.#problems.add({ kind: 'run', type }, [key], problem)
    } else if (journal !== undefined || (isRow(value) && !isJournalState(treeIn(value)))) {
      if (this.#unchecked.has(type) || this.#unchecked.size < maxUncheckedTypes)
        this.#unchecked.set(type, (this.#unchecked.get(type) ?? 0) + 1)
    }
  }

  #count(type: string, isOutdated: boolean): void {
    const counts = this.#checked.get(type)
    if (counts === undefined) return
    counts.count += 1
    if (isOutdated) counts.outdated += 1
  }

  async #replay(workflow: Saga): Promise<void> {
    this.#scanner.enter('runs')
    const subject = { kind: 'run', type: workflow.type } as const
    const { incompatible, problems } = await this.#scanner.retry(() => this.#ports.sagas.check(workflow))
    for (const { key, message } of problems) this.#problems.add(subject, [key], message)
    this.#problems.addCount(subject, incompatible - problems.length)
  }
}
