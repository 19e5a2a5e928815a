/** etcd, the API server and the controllers of Kubernetes, on loopback. There is no scheduler, and no node. */
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { delimiter, dirname, join } from 'node:path'
import { until } from '../processes/cluster.fixture.ts'
import { ensureTool, Program, type Tool } from './programs.ts'

const controllers = ['statefulset', 'deployment', 'replicaset', 'serviceaccount', 'disruption'].map(
  name => `${name}-controller`,
)

export class ControlPlane {
  /** With it, `kubectl` and `helm` know this cluster and no other. */
  readonly env: NodeJS.ProcessEnv
  readonly #folder: string
  readonly #base: number
  readonly #token = randomUUID()
  readonly #programs: Program[] = []

  /** It takes three ports, from `base` on. */
  constructor(folder: string, base: number) {
    this.#folder = folder
    this.#base = base
    this.env = {
      PATH: process.env.PATH,
      HOME: folder,
      KUBECONFIG: this.#file('kubeconfig'),
      KUBECACHEDIR: this.#file('cache'),
    }
  }

  async start(): Promise<void> {
    const [store, peer] = [1, 2].map(offset => `http://127.0.0.1:${this.#base + offset}`)
    this.#writeCredentials()
    const clients = [await ensureTool('kubectl'), await ensureTool('helm')]
    this.env.PATH = [...clients.map(path => dirname(path)), this.env.PATH].join(delimiter)
    await this.#run('etcd', {
      'data-dir': this.#file('etcd'),
      'listen-client-urls': store,
      'advertise-client-urls': store,
      'listen-peer-urls': peer,
      'initial-advertise-peer-urls': peer,
      'initial-cluster': `default=${peer}`,
    })
    await this.#run('kube-apiserver', {
      'etcd-servers': store,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'secure-port': this.#base,
      'endpoint-reconciler-type': 'none',
      'cert-dir': this.#folder,
      'token-auth-file': this.#file('tokens'),
      'authorization-mode': 'RBAC',
      'service-cluster-ip-range': '10.96.0.0/24',
      'service-account-issuer': 'test',
      'service-account-key-file': this.#file('accounts.key'),
      'service-account-signing-key-file': this.#file('accounts.key'),
    })
    await this.#answers('/readyz')
    await this.#run('kube-controller-manager', {
      kubeconfig: this.env.KUBECONFIG,
      controllers: controllers.join(),
      'secure-port': 0,
      'leader-elect': false,
    })
    await this.#answers('/api/v1/namespaces/default/serviceaccounts/default')
  }

  async stop(): Promise<void> {
    await Promise.all(this.#programs.map(program => program.stop()))
  }

  /** The text of a successful answer. Throws for any other. */
  async call(method: string, path: string, body?: unknown): Promise<string> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
    const headers = { Authorization: `Bearer ${this.#token}`, 'Content-Type': type }
    const ca = readFileSync(this.#file('apiserver.crt'))
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      request(`${this.#url}${path}`, { method, headers, ca, signal: AbortSignal.timeout(30_000) }, resolve)
        .once('error', reject)
        .end(JSON.stringify(body))
    })
    const text = Buffer.concat(await answer.toArray()).toString()
    if ((answer.statusCode ?? 500) >= 300) throw new Error(`${method} ${path}: ${answer.statusCode} ${text}`)
    return text
  }

  get #url(): string {
    return `https://127.0.0.1:${this.#base}`
  }

  #file(name: string): string {
    return join(this.#folder, name)
  }

  #answers(path: string): Promise<void> {
    return until(`the API server has ${path}`, async () => (await this.call('GET', path)) !== '')
  }

  async #run(name: Tool, flags: Readonly<Record<string, unknown>>): Promise<void> {
    const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)
    this.#programs.push(new Program([await ensureTool(name), ...args], this.#file(`${name}.log`)))
  }

  #writeCredentials(): void {
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
    writeFileSync(this.#file('accounts.key'), privateKey.export({ type: 'pkcs1', format: 'pem' }))
    writeFileSync(this.#file('tokens'), `${this.#token},test,test,system:masters\n`)
    const cluster = { server: this.#url, 'certificate-authority': this.#file('apiserver.crt') }
    const config = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user: { token: this.#token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    }
    writeFileSync(this.#file('kubeconfig'), JSON.stringify(config))
  }
}
