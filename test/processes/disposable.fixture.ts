/** Processes on disposable machines that share a bucket prefix, and a model of the entries that they must have. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { expect, onTestFinished } from 'vitest'
import { HeadLog } from '../../cluster/src/backup/head/head-log.ts'
import { Bucket } from '../../cluster/src/backup/storage/bucket.ts'
import { applicationFlags } from '../build/programs.ts'
import type { Patch } from '../contract/patches.ts'
import { until } from './cluster.fixture.ts'

export type Machine = ReturnType<Platform['launch']>

export class Platform {
  readonly url: string
  /** What the current timeline must hold. */
  expected: string[] = []
  /** The configuration of the deployment. */
  options: { readonly backup: object; readonly [option: string]: unknown }
  clockOffsetMs = 0
  /** The entry point of a release, which later processes use instead of the current code. */
  library: string | undefined
  readonly #root = mkdtempSync(join(tmpdir(), 'synod-disposable-'))
  readonly #bucket = new Bucket()
  readonly #patches: readonly Patch[]
  #count = 0
  /** Of the process that was launched last. */
  #lastClockOffsetMs = 0

  constructor(url: string, patches: readonly Patch[] = []) {
    this.url = url
    this.#patches = patches
    this.options = { restore: url, backup: { folder: url, momentsMs: 1_000, encryption: false } }
    onTestFinished(() => {
      this.#bucket.close()
      rmSync(this.#root, { recursive: true })
    })
  }

  newPath(): string {
    return join(this.#root, `path${++this.#count}`)
  }

  head() {
    return new HeadLog(this.#bucket, this.url, 'app', console.warn).read()
  }

  launch(changes: { data?: string; backup?: object; [option: string]: unknown } = {}, port?: number) {
    const { data = this.newPath() } = changes
    const name = `machine${++this.#count}x`
    const options = {
      ...this.options,
      ...changes,
      data,
      backup: { ...this.options.backup, ...changes.backup },
    }
    const { clockOffsetMs, library } = this
    this.#lastClockOffsetMs = clockOffsetMs
    const settings = { options, port, clockOffsetMs, library, patches: this.#patches }
    const program = join(import.meta.dirname, 'disposable-app.fixture.ts')
    const child = spawn(
      process.execPath,
      [...applicationFlags, '--max-old-space-size=256', program, JSON.stringify(settings)],
      {
        env: {
          ...process.env,
          AWS_SDK_UA_APP_ID: name,
          ...(this.#patches.length > 0 && { SYNOD_TEST_BUILD: '' }),
        },
      },
    )
    const exited = once(child, 'close')
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
    const machine = {
      /** It appears in the user agent of its requests. */
      name,
      data,
      stderr: '',
      /** The entries afterwards, or the error of the call or of the process. An empty line only reads. */
      async send(line = ''): Promise<string[] | string> {
        child.stdin.write(`${line}\n`)
        const { done, value } = await lines.next()
        return done ? exited.then(() => machine.stderr) : JSON.parse(value)
      },
      async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
        child.kill(signal)
        return (await exited)[0]
      },
      /** Resolves to the exit code of a process that ends without a signal. */
      async whenExited(): Promise<number | null> {
        await until(`${name} has exited`, () => child.exitCode !== null)
        return (await exited)[0]
      },
      isRunning: () => child.exitCode === null && child.signalCode === null,
      signal: (signal: NodeJS.Signals) => void child.kill(signal),
      whenPrinted: (text: string) => expect.poll(() => machine.stderr).toContain(text),
    }
    const note = (text: unknown): void => {
      machine.stderr += text
    }
    child.stderr.on('data', note)
    child.stdin.on('error', note)
    onTestFinished(async () => void (await machine.stop('SIGKILL')))
    return machine
  }

  /** Checks that the machine has exactly the expected entries, and adds one. */
  async write(machine: Machine): Promise<Machine> {
    const entry = `entry ${++this.#count}`
    const result = await machine.send(entry)
    if (typeof result === 'string') throw new Error(`${machine.name} does not serve: ${result}`)
    this.expected.push(entry)
    expect(result, 'the current timeline has other entries').toEqual(this.expected)
    return machine
  }

  /** The time up to which the head has every write, by the clock of its writer. An idle writer stores no new point (BU105). */
  async storedUntilMs(): Promise<number> {
    const { point } = await this.head()
    return point?.segments ? Math.max(point.atMs, point.idleUntilMs ?? 0) : 0
  }

  /** Resolves when the head has every write that was acknowledged before this call. */
  async whenStored(): Promise<void> {
    // The times of points are rounded up to a second.
    const afterMs = Date.now() + this.#lastClockOffsetMs + 1_000
    let lastMs = await this.storedUntilMs()
    // A point gets its time after its cut, so only the second one is certain to have started after this call.
    for (let points = 0; points < 2; points++) {
      const beforeMs = lastMs
      await until('the head has a later restore point', async () => {
        lastMs = await this.storedUntilMs()
        return lastMs !== beforeMs && lastMs >= afterMs
      })
    }
  }
}
