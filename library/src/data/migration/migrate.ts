/** [MG6 to MG11] `app.migrate`: rewrites the outdated rows of the application, and then enforces its constraints. */

import * as is from '@synod/cluster/config/option-rules.ts'
import { checkOptions } from '@synod/cluster/config/unknown-options.ts'
import { type Actor, byType } from '../model/actors/definition.ts'
import { actorIn } from '../model/actors/keys.ts'
import type { Registry } from '../model/actors/registry.ts'
import { isRow } from '../model/actors/row.ts'
import { stateVersionOf } from '../model/actors/row-encoding.ts'
import { isMarked } from '../model/indexes/constraints.ts'
import { uniqueIndexesOf } from '../model/indexes/markers.ts'
import { constraintControl } from '../transactions/constraint-control.ts'
import { entryIn, isRecorded } from '../transactions/constraint-entries.ts'
import {
  type MemberDefinitions,
  memberDefinitions,
  oldestMemberVersion,
  requireSameDefinitions,
} from './members.ts'
import { type DataProblem, Problems } from './problems.ts'
import { type Outcome, Rewriter, type RewriterPorts } from './rewriter.ts'
import { type DataScanOptions, isDataError, Scanner, type ScannerPorts, scanRules } from './scanner.ts'

/** The options of `migrate`. */
export interface MigrationOptions extends DataScanOptions {
  /** The actor types to migrate, which must be registered. Default: all registered types. */
  // biome-ignore lint/suspicious/noExplicitAny: methods and states are private to each type.
  readonly actors?: readonly Actor<any, any>[] | undefined
  /** Proceeds although a member has other definitions or does not respond. Older code can then fail. Default: false. */
  readonly force?: boolean | undefined
  /** The most actors to rewrite in a second, at least 1. Default: no limit. */
  readonly actorsPerSecond?: number | undefined
}

/** One actor type in the result of `migrate`. */
export interface MigratedType {
  /** The name of the type. */
  readonly type: string
  /** Of its definition. */
  readonly version: number
  /** The number of its stored actors. */
  readonly count: number
  /** How many this call has rewritten. It omits writes whose outcome was unknown. */
  readonly rewritten: number
  /**
   * No stored actor and no member has a lower version. The branches of `migrate` for lower versions are needed only for clients
   * with older code, and for earlier backups and exports.
   */
  readonly oldestVersion: number
  /** Its unique indexes that are enforced now. */
  readonly enforced: readonly string[]
}

/** The result of `migrate`. */
export interface Migration {
  /** Empty if every actor is current, and every constraint is enforced. */
  readonly problems: readonly DataProblem[]
  /** One for each actor type. */
  readonly types: readonly MigratedType[]
}

export interface MigrationPorts extends ScannerPorts, RewriterPorts {
  readonly registry: Registry
}

/** What one pass has seen of a type. */
interface Seen {
  readonly actor: Actor
  count: number
  oldestVersion: number
  rewritten: number
  /** The outdated rows that have not failed. */
  converted: number
}

interface Pass {
  readonly problems: Problems
  readonly types: ReadonlyMap<string, Seen>
}

export async function migrate(ports: MigrationPorts, options: MigrationOptions = {}): Promise<Migration> {
  checkOptions('migrate', options, {
    actors: is.definitions,
    force: is.boolean,
    actorsPerSecond: is.either(is.number(1), is.oneOf(Number.POSITIVE_INFINITY)),
    ...scanRules,
  })
  const { actors: given = [...ports.registry.actors.values()] } = options
  const actors = [...byType(given).values()].map(actor => ports.registry.require(actor))
  const scanner = new Scanner(ports, options, 'rewriting')
  return await scanner.run(actors, () => new Migrator(ports, scanner, actors, options).run())
}

class Migrator {
  readonly #ports: MigrationPorts
  readonly #scanner: Scanner
  readonly #actors: readonly Actor[]
  readonly #options: MigrationOptions

  constructor(ports: MigrationPorts, scanner: Scanner, actors: readonly Actor[], options: MigrationOptions) {
    this.#ports = ports
    this.#scanner = scanner
    this.#actors = actors
    this.#options = options
  }

  async run(): Promise<Migration> {
    const before = await this.#askMembers()
    const first = await this.#pass('rewriting')
    const isVerified = [...first.types.values()].every(({ converted }) => converted === 0)
    const last = isVerified ? first : await this.#pass('verifying')
    // A rollback may have begun meanwhile.
    const after = await this.#askMembers()
    const types: MigratedType[] = []
    for (const [type, seen] of last.types) {
      const { actor, count, oldestVersion } = seen
      types.push({
        type,
        version: actor.definition.version ?? 1,
        count,
        rewritten: seen.rewritten + (isVerified ? 0 : (first.types.get(type) as Seen).rewritten),
        oldestVersion: Math.min(
          oldestVersion,
          oldestMemberVersion(before, type),
          oldestMemberVersion(after, type),
        ),
        enforced: await this.#enforce(seen, last.problems),
      })
    }
    return { problems: last.problems.all, types }
  }

  #askMembers(): Promise<MemberDefinitions> {
    return this.#scanner.call(async caller => {
      const members = await memberDefinitions(this.#ports.lists, caller)
      if (!this.#options.force) requireSameDefinitions(members, this.#actors)
      return members
    })
  }

  async #pass(phase: 'rewriting' | 'verifying'): Promise<Pass> {
    const problems = new Problems()
    const types = new Map<string, Seen>()
    for (const actor of this.#actors) {
      const { version: oldestVersion = 1 } = actor.definition
      types.set(actor.type, { actor, count: 0, oldestVersion, rewritten: 0, converted: 0 })
    }
    const onOutcome = ({ type }: Actor, key: string, outcome: Outcome): void => {
      if (typeof outcome !== 'string') {
        problems.add({ kind: outcome.kind, type }, [key], outcome.error)
        return
      }
      const seen = types.get(type) as Seen
      seen.converted += 1
      if (outcome === 'rewritten') seen.rewritten += 1
      if (phase === 'verifying')
        problems.add({ kind: 'oldWriter', type }, [key], 'older code has written it during the migration')
    }
    const rewriter = new Rewriter(this.#ports, this.#scanner, this.#options.actorsPerSecond, onOutcome)
    await this.#scanner.pass(
      phase,
      row => {
        const { type = '', key = '' } = actorIn(row.key) ?? {}
        const seen = types.get(type)
        if (seen === undefined) return undefined
        this.#scanner.done += 1
        seen.count += 1
        if (isRow(row.value)) seen.oldestVersion = Math.min(seen.oldestVersion, stateVersionOf(row.value))
        return rewriter.add(seen.actor, key, row)
      },
      () => rewriter.flush(),
    )
    await rewriter.end()
    return { problems, types }
  }

  /** Resolves to the unique indexes that are enforced afterwards. */
  async #enforce({ actor, converted }: Seen, problems: Problems): Promise<string[]> {
    const { call } = this.#scanner
    const { type } = actor
    const enforced: string[] = []
    for (const name of uniqueIndexesOf(actor)) {
      const entry = entryIn(await call(caller => this.#ports.record.read(caller)), actor, name)
      const marks = await call(caller => this.#ports.record.readMarks(caller))
      if (isRecorded(entry, actor) && entry.state === 'enforced' && !isMarked(entry, marks))
        enforced.push(name)
      else if (converted > 0 && !this.#options.force)
        problems.add(
          { kind: 'constraint', type, name },
          [],
          'enforcing it could reject the writes of older code',
        )
      else if (await this.#enforceIndex(actor, name, problems)) enforced.push(name)
    }
    return enforced
  }

  async #enforceIndex(actor: Actor, name: string, problems: Problems): Promise<boolean> {
    const { type } = actor
    const control = constraintControl({ ...this.#ports, call: this.#scanner.call })
    this.#scanner.enter('enforcing')
    try {
      const { state, duplicates } = await control.enforce(actor, name as never)
      for (const keys of duplicates)
        problems.add({ kind: 'duplicate', type, name }, keys, 'these actors have the same value')
      return state === 'enforced'
    } catch (error) {
      if (!isDataError(error)) throw error
      problems.add({ kind: 'constraint', type, name }, [], error)
      return false
    }
  }
}
