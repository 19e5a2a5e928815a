/**
 * An actor's access to state files. A custom `Storage`, `Rows` or `Outbox` need not support them. The files are then
 * held in memory and saved in the actor's rows, so they are as durable as those (DF9).
 */
import { type ActorType, assert, type KeyRange, type Outbox, type Rows } from '../actor.ts'
import { forwardingOutbox } from '../forwarding-outbox.ts'
import { MemoryStateFiles } from './memory-files.ts'
import type { StateBatch, StateEffect, StateFiles } from './state-files.ts'

const undeclared = 'an actor that uses state files is wrapped in withStateFiles'

export function filesOf({ files }: Rows): StateFiles {
  assert(files !== undefined, undeclared)
  return files
}

export function writeState(out: Pick<Outbox, 'state'>, effect: StateEffect): void {
  assert(out.state !== undefined, undeclared)
  out.state(effect)
}

/** By actor state: adds `state` to the outbox of an event, if necessary. */
const adapters = new WeakMap<object, (out: Outbox) => Outbox>()

/** The same actor type, for which `filesOf` and `writeState` work under every host. */
export function withStateFiles<State extends object, Message, Config>(
  type: ActorType<State, Message, Config>,
): ActorType<State, Message, Config> {
  return {
    ...type,
    start(start, rows, out) {
      // Files that are in rows stay there, even if the host supports files later.
      if (out.state === undefined || rows.files === undefined || hasRows(rows, allFiles)) {
        const fallback = new FilesInRows(rows, out)
        const state = type.start(start, fallback.rows, fallback.adapt(out))
        adapters.set(state, later => fallback.adapt(later))
        return state
      }
      const state = type.start(start, rows, out)
      // A program may wrap the outbox in `receive` only.
      adapters.set(state, later =>
        later.state ? later : { ...forwardingOutbox(later), state: effect => writeState(out, effect) },
      )
      return state
    },
    receive: (state, event, out) => type.receive(state, event, adapters.get(state)?.(out) ?? out),
  }
}

/** The row `~file/<name>/` marks a file, and `~file/<name>/:<key>` holds an entry. */
const allFiles: KeyRange = { from: '~file/', to: '~file0' }

function rangeOf(name: string): KeyRange {
  return { from: `${allFiles.from}${name}/`, to: `${allFiles.from}${name}0` }
}

function hasRows(rows: Rows, range: KeyRange): boolean {
  for (const _ of rows.entries(range)) return true
  return false
}

class FilesInRows {
  readonly rows: Rows
  readonly #files = new MemoryStateFiles()
  /** Completion event → the file of its last write. */
  readonly #completions = new Map<string, string>()
  #out: Outbox

  constructor(rows: Rows, out: Outbox) {
    this.#out = out
    this.rows = { get: key => rows.get(key), entries: range => rows.entries(range), files: this.#files }
    const byFile = Map.groupBy(rows.entries(allFiles), ([key]) => key.split('/', 2)[1] as string)
    for (const [name, [, ...entries]] of byFile) {
      const prefixLength = rangeOf(name).from.length + 1
      this.#files.create(name).writeSync({
        keys: entries.map(([key]) => key.slice(prefixLength)),
        values: entries.map(([, value]) => value as Uint8Array),
        commit: true,
      })
    }
    this.#files.disk = {
      committed: (name, batches) => this.#save(name, batches),
      removed: name => this.#erase(name),
    }
  }

  adapt(out: Outbox): Outbox {
    this.#out = out
    return { ...forwardingOutbox(out), state: effect => this.#perform(effect) }
  }

  #perform(effect: StateEffect): void {
    if ('remove' in effect) this.#files.remove(effect.remove)
    else {
      this.#completions.set(effect.done, effect.write)
      // A timer fires only after the rows of its turn are durable.
      this.#files.write(effect.write, effect.batch, () => this.#out.setTimer(effect.done, 0))
    }
  }

  #save(name: string, batches: readonly StateBatch[]): void {
    const marker = rangeOf(name).from
    this.#out.save(marker, true)
    for (const { keys, values } of batches) {
      for (const [at, key] of keys.entries()) {
        if (values[at] === undefined) this.#out.erase(`${marker}:${key}`)
        else this.#out.save(`${marker}:${key}`, values[at])
      }
    }
  }

  #erase(name: string): void {
    this.#out.erase(rangeOf(name))
    for (const [done, file] of this.#completions) {
      if (file !== name) continue
      this.#completions.delete(done)
      this.#out.cancelTimer(done)
    }
  }
}
