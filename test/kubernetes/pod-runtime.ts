/**
 * Runs a pod as a local process, with the command, environment and volumes of its specification. Instead of a
 * container, it has a folder and a loopback port, to which its paths and addresses are rewritten.
 */
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { get as getHttp } from 'node:http'
import { get as getHttps } from 'node:https'
import { delimiter, dirname, join } from 'node:path'
import { quoted } from '../../cluster/src/config/command.ts'
import { main } from '../processes/cluster.fixture.ts'
import { Program } from './programs.ts'

export type Strings = Readonly<Record<string, string>>

export interface Probe {
  readonly httpGet: { readonly path: string; readonly scheme?: 'HTTP' | 'HTTPS' }
  readonly timeoutSeconds: number
  readonly periodSeconds: number
  readonly failureThreshold: number
}
interface Variable {
  readonly name: string
  readonly value?: string
  readonly valueFrom?: object
}
interface Container extends Readonly<Record<'startupProbe' | 'livenessProbe' | 'readinessProbe', Probe>> {
  readonly command?: readonly string[]
  readonly args?: readonly string[]
  readonly env?: readonly Variable[]
  readonly envFrom?: readonly { readonly secretRef: { readonly name: string } }[]
  readonly ports: readonly [{ readonly containerPort: number }]
  readonly securityContext?: { readonly readOnlyRootFilesystem?: boolean }
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[]
}
interface Volume {
  readonly name: string
  readonly configMap?: { readonly name: string }
  readonly secret?: { readonly secretName: string }
  readonly persistentVolumeClaim?: { readonly claimName: string }
}
export interface Pod {
  readonly metadata: { readonly name: string }
  readonly spec: {
    readonly terminationGracePeriodSeconds: number
    readonly containers: readonly [Container]
    readonly volumes: readonly Volume[]
  }
}

export interface PodProcess {
  readonly env: Strings
  readonly logFile: string
  /** Rewrites the paths and addresses in a text. */
  localize(text: string): string
  passes(probe: Probe): Promise<boolean>
  hasEnded(): boolean
  stop(graceMs?: number): Promise<void>
}

interface Options {
  readonly folder: string
  /** The pod `name-N` listens on port `base + N`, and a pod without a number on `base + 7`. */
  readonly base: number
  /** A project folder that stands for an application's image. Its Dockerfile has the default command. */
  readonly application?: string | undefined
  /** Overrides the variables of every pod. */
  readonly env?: Strings
  /** Returns the `data` of a resource, which is base64 in a Secret. */
  read(kind: 'ConfigMap' | 'Secret', name: string): Promise<Strings>
}

/** Creates a folder with the `synod` command of this clone. Returns a PATH that has it, and this Node.js. */
export function installCommand(folder: string): string {
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'synod'), `#!/bin/sh\nexec node ${quoted(main)} "$@"\n`, { mode: 0o755 })
  return [folder, dirname(process.execPath), process.env.PATH].join(delimiter)
}

export class PodRuntime {
  readonly #options: Options
  readonly #path: string

  constructor(options: Options) {
    this.#options = options
    this.#path = installCommand(join(options.folder, 'bin'))
  }

  port(name: string): number {
    return this.#options.base + Number(/-(\d+)$/.exec(name)?.[1] ?? 7)
  }

  async start(pod: Pod): Promise<PodProcess> {
    const { name } = pod.metadata
    const { folder, application } = this.#options
    rmSync(join(folder, name), { recursive: true, force: true })
    mkdirSync(join(folder, name, 'tmp'), { recursive: true })
    for (const volume of pod.spec.volumes) await this.#mount(pod, volume)
    const env = await this.#environment(pod)
    const localize = (text: string): string => this.#localize(pod, text)
    const [{ command = this.#imageCommand(), args = [] }] = pod.spec.containers
    const words = [...command, ...args].map(word => localize(expand(word, env)))
    const logFile = join(folder, `${name}.log`)
    const program = new Program(words, logFile, env, application ?? join(folder, name))
    return {
      env,
      logFile,
      localize,
      passes: probe => passes(this.port(name), probe),
      hasEnded: () => program.hasEnded,
      stop: graceMs => program.stop(graceMs),
    }
  }

  deleteClaims(): void {
    rmSync(join(this.#options.folder, 'claims'), { recursive: true, force: true })
  }

  #imageCommand(): readonly string[] {
    const { application } = this.#options
    assert.ok(application, 'a container without a command needs an application folder')
    return JSON.parse(/^CMD (.*)$/m.exec(readFileSync(join(application, 'Dockerfile'), 'utf8'))?.[1] ?? '')
  }

  async #environment(pod: Pod): Promise<Strings> {
    const [{ env: variables = [], envFrom = [] }] = pod.spec.containers
    const own = pod.metadata.name
    const env: Record<string, string> = {
      PATH: this.#path,
      HOSTNAME: own,
      HOME: join(this.#options.folder, own),
      AWS_EC2_METADATA_DISABLED: 'true',
    }
    for (const { secretRef } of envFrom) {
      for (const [name, value] of Object.entries(await this.#options.read('Secret', secretRef.name)))
        env[name] = Buffer.from(value, 'base64').toString()
    }
    for (const { name, value = '', valueFrom } of variables) {
      if (valueFrom) assert.partialDeepStrictEqual(valueFrom, { fieldRef: { fieldPath: 'metadata.name' } })
      env[name] = valueFrom ? own : this.#localize(pod, expand(value, env))
    }
    return { ...env, ...this.#options.env }
  }

  async #mount(pod: Pod, volume: Volume): Promise<void> {
    const folder = this.#folderOf(pod, volume)
    mkdirSync(folder, { recursive: true })
    const { configMap, secret } = volume
    const name = configMap?.name ?? secret?.secretName
    if (name === undefined) return
    const files = await this.#options.read(secret ? 'Secret' : 'ConfigMap', name)
    for (const [file, text] of Object.entries(files))
      writeFileSync(join(folder, file), secret ? Buffer.from(text, 'base64') : this.#localize(pod, text))
  }

  /** A claim outlives its pod. */
  #folderOf({ metadata }: Pod, { name, persistentVolumeClaim: claim }: Volume): string {
    return join(this.#options.folder, ...(claim ? ['claims', claim.claimName] : [metadata.name, name]))
  }

  /** Throws for a path outside the pod's volumes. */
  #localize(pod: Pod, text: string): string {
    const own = pod.metadata.name
    const [{ volumeMounts, ports, securityContext }] = pod.spec.containers
    const folders = new Map([['/dev', '/dev']])
    if (!securityContext?.readOnlyRootFilesystem) folders.set('/tmp', join(this.#options.folder, own, 'tmp'))
    for (const volume of pod.spec.volumes) {
      const mount = volumeMounts.find(({ name }) => name === volume.name)
      if (mount !== undefined) folders.set(mount.mountPath, this.#folderOf(pod, volume))
    }
    const podAddress = /(\$HOSTNAME|[\w-]+-\d+)\.[\w.-]+:8001\b/g
    return text
      .replace(podAddress, (_, name) => `127.0.0.1:${this.port(name === '$HOSTNAME' ? own : name)}`)
      .replaceAll('0.0.0.0', '127.0.0.1')
      .replace(new RegExp(`\\b${ports[0].containerPort}\\b`, 'g'), String(this.port(own)))
      .replace(/(?<=^|[ ="])\/[\w-]+/g, path => folders.get(path) ?? assert.fail(`${own} has no ${path}`))
  }
}

/** Expands `$(NAME)`, as Kubernetes does. */
function expand(text: string, env: Strings): string {
  return text.replace(/\$\((\w+)\)/g, (reference, name) => env[name] ?? reference)
}

/** Like the kubelet, it neither verifies nor presents a certificate. Without a response, the probe fails. */
function passes(port: number, { httpGet, timeoutSeconds }: Probe): Promise<boolean> {
  const get = httpGet.scheme === 'HTTPS' ? getHttps : getHttp
  const signal = AbortSignal.timeout(timeoutSeconds * 1_000)
  const options = { host: '127.0.0.1', port, path: httpGet.path, rejectUnauthorized: false, signal }
  return new Promise(resolve => {
    get(options, response => resolve(response.resume().statusCode === 200)).on('error', () => resolve(false))
  })
}
