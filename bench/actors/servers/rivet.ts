/** The counters on RivetKit. It has no outbox, so the sender of a message awaits a call. */
import { loadPackage } from '../../peers/packages.ts'
import { serve } from '../../service/routes.ts'
import { hotActor } from '../workloads.ts'

export interface RivetSettings {
  /** The URL of the engine. */
  readonly endpoint: string
  readonly token: string
  readonly folder: string
}

interface Context {
  readonly state: { count: number }
  saveState(options: { immediate: true }): Promise<void>
}

interface Handle {
  action(call: { name: string; args: unknown[] }): Promise<number>
}

interface Sdk {
  actor(definition: object): object
  setup(options: object): { startAndWait(): Promise<void> }
}

interface ClientSdk {
  createClient(options: object): {
    readonly accounts: {
      getOrCreate(key: string[]): { connect(): Handle; resolve(): Promise<string> }
      getForId(id: string): Handle
    }
  }
}

/** By default, RivetKit saves the state a second after it has responded. */
async function add(context: Context, amount: number): Promise<number> {
  context.state.count += amount
  const { count } = context.state
  await context.saveState({ immediate: true })
  return count
}

/** Calls take the fastest route: a WebSocket to the hot actor, and a cached ID instead of a key for the others. */
function connect({ endpoint, token }: RivetSettings) {
  const { accounts } = loadPackage<ClientSdk>('rivetkit/client').createClient({
    endpoint,
    token,
    devtools: false,
  })
  const handles = new Map<string, Handle>()
  const open = async (key: string): Promise<Handle> => {
    const byKey = accounts.getOrCreate([key])
    const handle = key === String(hotActor) ? byKey.connect() : accounts.getForId(await byKey.resolve())
    handles.set(key, handle)
    return handle
  }
  return async (key: string, name: string, ...args: unknown[]): Promise<number> =>
    (handles.get(key) ?? (await open(key))).action({ name, args })
}

serve<RivetSettings>(async settings => {
  const { endpoint, token, folder } = settings
  Object.assign(process.env, {
    NODE_ENV: 'production',
    DO_NOT_TRACK: '1',
    RIVET__TELEMETRY__ENABLED: 'false',
    RIVET_INSPECTOR_DISABLE: '1',
    RIVET_LOG_LEVEL: 'error',
    RIVET_NODE_VERSION: '1',
    RIVETKIT_STORAGE_PATH: folder,
  })
  const { actor, setup } = loadPackage<Sdk>('rivetkit')
  const call = connect(settings)
  let received = 0
  const accounts = actor({
    state: { count: 0 },
    actions: {
      add,
      read: (context: Context) => context.state.count,
      async send(context: Context, to: string): Promise<void> {
        await add(context, 1)
        await call(to, 'receive')
      },
      async receive(context: Context): Promise<void> {
        await add(context, 1)
        received++
      },
    },
  })
  await setup({
    use: { accounts },
    endpoint,
    token,
    startEngine: false,
    noWelcome: true,
    httpHost: '127.0.0.1',
    shutdown: { disableSignalHandlers: true },
  }).startAndWait()
  return {
    add: (key, amount) => call(key, 'add', amount),
    read: key => call(key, 'read'),
    messages: { send: (from, to) => call(from, 'send', to), received: () => received },
  }
})
