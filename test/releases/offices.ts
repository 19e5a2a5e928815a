/** Starts the processes of a fixture's application, such as the ticket office, and calls them. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { applicationFlags } from '../build/programs.ts'
import { cli, until } from '../processes/cluster.fixture.ts'
import type { AuctionSettings } from './auction.ts'
import type { ClubSettings } from './club.ts'
import { noKeepAlive } from './confirmed.ts'
import type { DepotSettings } from './depot.ts'
import type { ForumSettings } from './forum.ts'
import type { HarbourSettings } from './harbour.ts'
import type { Start } from './office.ts'
import { libraryFolderIn } from './released.ts'
import type { StudioSettings } from './studio.ts'
import type { WarehouseSettings } from './warehouse.ts'

export const officeToday = join(import.meta.dirname, 'office.ts')
export const warehouseToday = join(import.meta.dirname, 'warehouse.ts')
export const clubToday = join(import.meta.dirname, 'club.ts')
export const studioToday = join(import.meta.dirname, 'studio.ts')
export const depotToday = join(import.meta.dirname, 'depot.ts')
export const forumToday = join(import.meta.dirname, 'forum.ts')
export const auctionToday = join(import.meta.dirname, 'auction.ts')
export const harbourToday = join(import.meta.dirname, 'harbour.ts')

type Settings =
  | AuctionSettings
  | WarehouseSettings
  | ClubSettings
  | StudioSettings
  | DepotSettings
  | ForumSettings
  | HarbourSettings

/** Copies a program into a checkout, where it imports `library`. */
export function officeOf(source: string, file: string = officeToday, library = 'synod'): string {
  const modules = join(source, 'programs/node_modules')
  if (mkdirSync(modules, { recursive: true }) !== undefined) {
    symlinkSync(libraryFolderIn(source), join(modules, 'synod'))
    // Otherwise the name `synod` would refer to the package at the root of the checkout.
    writeFileSync(join(source, 'programs/package.json'), JSON.stringify({ type: 'module' }))
  }
  const program = join(source, 'programs', basename(file))
  writeFileSync(program, readFileSync(file, 'utf8').replaceAll("'@synod/library'", `'${library}'`))
  return program
}

/** Known to the folders, too. */
export const secret = 'the secret of the ticket office'
/** The library retries a call for this long, so elections on an overloaded machine do not fail it. */
const deadlineMs = 120_000

export class Offices {
  readonly names: readonly string[]
  readonly #programOf: (name: string) => string
  readonly #data: string
  readonly #settings: Settings | undefined
  readonly #running = new Map<string, ChildProcess>()
  #members: Readonly<Record<string, string>> = {}

  /** `programOf`: where the `office.ts` of a process lies, which decides about the library that it imports. */
  constructor(programOf: (name: string) => string, data: string, settings?: Settings, size = 3) {
    this.names = Array.from({ length: size }, (_, at) => `n${at + 1}`)
    this.#programOf = programOf
    this.#data = data
    this.#settings = settings
  }

  async start(...which: readonly string[]): Promise<void> {
    const started = which.length === 0 ? this.names : which
    await this.launch(...started)
    for (const name of started) {
      const isReady = () => fetch(`http://${this.#members[name]}/_synod/readyz`).then(({ ok }) => ok)
      const exitCode = () => this.#running.get(name)?.exitCode ?? null
      await until(`${name} is ready`, () => exitCode() !== null || isReady())
      if (exitCode() !== null) throw new Error(`${name} exited with ${exitCode()} before it was ready`)
    }
  }

  /** Starts processes without waiting until they are ready. */
  async launch(...started: readonly string[]): Promise<void> {
    if (this.#running.size === 0) {
      const base = await freeBasePort()
      this.#members = Object.fromEntries(this.names.map((name, at) => [name, `127.0.0.1:${base + at}`]))
    }
    for (const name of started) {
      const start: Start = {
        name,
        members: this.#members,
        data: join(this.#data, name),
        secret,
        deadlineMs,
        ...this.#settings,
      }
      const program = this.#programOf(name)
      // The test build lacks the forum's adapter for Better Auth, which would load a second copy of the library.
      const build = program === forumToday && { SYNOD_TEST_BUILD: '' }
      const child = spawn(process.execPath, [...applicationFlags, program, JSON.stringify(start)], {
        stdio: 'inherit',
        // Most of a start is spent on compiling the library.
        env: { NODE_COMPILE_CACHE: join(tmpdir(), 'node-compile-cache'), ...process.env, ...build },
      })
      this.#running.set(name, child)
    }
  }

  async stop(signal: NodeJS.Signals, ...which: readonly string[]): Promise<void> {
    const stopped = which.length === 0 ? this.names : which
    await Promise.all(
      stopped.map(async name => {
        const child = this.#running.get(name)
        if (child === undefined) return
        this.#running.delete(name)
        if (child.exitCode !== null || child.signalCode !== null)
          throw new Error(`${name} exited unexpectedly with ${child.exitCode ?? child.signalCode}`)
        const ended = once(child, 'exit')
        child.kill(signal)
        await ended
      }),
    )
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT', name: string): void {
    if (this.#running.get(name)?.kill(signal) !== true) throw new Error(`${name} is not running`)
  }

  url(office: number): string {
    return `http://${this.#members[this.names[office % this.names.length] ?? '']}`
  }

  /** Throws if `verify` finds a fault or cannot prove everything. */
  async verified(): Promise<void> {
    const { code, stdout, stderr } = await cli('verify', '--wait', '60', '--url', `${this.url(0)}/_synod`)
    if (code !== 0) throw new Error(`verify ended with ${code}: ${stdout}${stderr}`)
  }

  /** Throws the refusal of a method. */
  async call(
    office: number,
    route: string,
    args: object = {},
    signal: AbortSignal | null = null,
  ): Promise<unknown> {
    const response = await fetch(this.url(office) + route, {
      method: 'POST',
      headers: noKeepAlive,
      body: JSON.stringify(args),
      signal,
    })
    const answer: unknown = await response.json()
    if (!response.ok) throw new Error(String(answer))
    return answer
  }
}
