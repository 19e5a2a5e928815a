/** The form of a configuration, its defaults, and the messages for invalid values. */

import { quorums, replications } from '@synod/actors'
import { z } from 'zod'
import { type BackupEncryption, encryptionProblem } from './backup.ts'
import { endpointForm } from './endpoint.ts'
import { suggestion } from './suggestions.ts'

const settings = <Shape extends z.ZodRawShape>(shape: Shape, error = 'must be a map of settings') =>
  z.strictObject(shape, { error })

const exist = [...Object.keys(replications), quorums]

const replication = z
  .string({ error: `must be one of: ${exist.join(', ')}` })
  .superRefine((value, context) => {
    if (exist.includes(value)) return
    const message =
      value === 'backup'
        ? 'for primary-backup replication, use "vr" (Viewstamped Replication)'
        : `unknown replication ${JSON.stringify(value)}; ${suggestion(value, exist)}`
    context.addIssue({ code: 'custom', message })
  })

const whole = (min: number, max: number) => {
  const error = `must be a whole number from ${min} to ${max}`
  return z.int({ error }).min(min, { error }).max(max, { error })
}
const text = (what: string) => z.string({ error: `must be ${what}` }).min(1, { error: `must be ${what}` })
const httpUrl = (example: string) =>
  z.url({ protocol: /^https?$/, error: `must be a URL, for example ${example}` })
const flag = () => z.boolean({ error: 'must be true or false' })
const name = z.string({ error: 'must be a name' }).regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/, {
  error: "must be 1 to 63 letters, digits, '.', '_' or '-', starting with a letter or digit",
})

const groupsError = 'must be a whole number from 1 to 256, or the name of the keyspace whose groups it shares'

/**
 * Some defaults are settled later. `replicas`: three, or fewer if there are fewer nodes. `groups`: as few as keep all
 * nodes equally busy; payment shares those of orders.
 */
const keyspace = settings({
  shards: whole(1, 256).optional(),
  groups: z.union([whole(1, 256), name], { error: groupsError }).optional(),
  replicas: whole(1, 7).optional(),
  replication: replication.optional(),
  /** For replication: registers. The votes that a read and a write need; by default a majority. */
  read: whole(1, 49).optional(),
  write: whole(1, 49).optional(),
  /** Nodes that have more than one vote, or none. */
  weights: z.record(name, whole(0, 7), { error: 'must be a map of node ids to votes' }).optional(),
  /** Reads may miss writes. */
  eventual: flag().optional(),
})

export const keyspaceDefaults = keyspace.parse({})

/** Names of keyspaces become parts of group names (`orders.0`) and of paths. */
export const keyspaceName = z.string().regex(/^[a-z][a-z0-9-]{0,30}$/, {
  error: "a keyspace's name must be 1 to 31 lower-case letters, digits or '-', starting with a letter",
})

const hostName = z.string().regex(/^[\w.-]{1,253}$/, {
  error: 'must be a name without scheme and port, for example shop.example.org',
})

const limits = settings({
  /** How many requests may wait for an answer in one node. Beyond it, they are refused as overloaded. */
  requests: whole(1, 1_000_000).default(20_000),
  /** If requests would have to wait longer than this, new ones are refused as overloaded. */
  waitMs: whole(10, 600_000).default(1_000),
  mailbox: whole(16, 1_000_000).default(10_000),
  turnEvents: whole(16, 1_000_000).default(4096),
  turnMs: whole(1, 1000).default(20),
})

export const defaultLimits = limits.parse({})

const tlsForm =
  'must be a map of certFile, keyFile and caFile; for plaintext, remove it, and set the environment variable SYNOD_ALLOW_PLAINTEXT=true'

const tls = settings(
  {
    certFile: text('the path of a file'),
    keyFile: text('the path of a file'),
    caFile: text('the path of a file'),
    /** A separate certificate for clients. */
    serverCertFile: text('the path of a file').optional(),
    serverKeyFile: text('the path of a file').optional(),
    mode: z
      .enum(['allow', 'prefer', 'require'], { error: 'must be allow, prefer or require' })
      .default('require'),
  },
  tlsForm,
).refine(files => (files.serverCertFile === undefined) === (files.serverKeyFile === undefined), {
  error: 'must have both serverCertFile and serverKeyFile, or neither',
})

/** The settings that the nodes of one cluster share. */
const shared = {
  /** Whether the nodes run the shop: its keyspaces, services and routes. */
  shop: flag().optional(),
  keyspaces: z.record(keyspaceName, keyspace, { error: 'must be a map of names to settings' }).prefault({}),
  faults: flag().default(false),
  deadlineMs: whole(100, 600_000).default(10_000),
  limits: limits.prefault({}),
  /** How long an `Idempotency-Key` is retained. */
  idempotency: settings({ retentionMs: whole(1_000, 365 * 86_400_000).optional() }).optional(),
  /** Whether the flight recorder stores values. */
  recordValues: flag().optional(),
  /** Backups that the cluster makes by itself. */
  backup: settings({
    folder: text('the path of a folder'),
    everyMs: whole(1_000, 31 * 86_400_000).default(86_400_000),
    keep: whole(1, 10_000).default(7),
    momentsMs: z
      .union([z.literal(0), whole(1_000, 3_600_000)], { error: 'must be 0, or from 1000 to 3600000' })
      .default(10_000),
    encryption: z
      .custom<BackupEncryption | false>(value => encryptionProblem(value) === undefined, {
        error: ({ input }) => encryptionProblem(input),
      })
      .exactOptional(),
    leaseMs: whole(1_000, 3_600_000).exactOptional(),
    handover: flag().exactOptional(),
  }).optional(),
  access: settings({
    /** A bearer token for clients. It implies `requireToken`. */
    tokenFile: text('the path of a file').optional(),
    /** The demo shop needs a token too. */
    requireToken: flag().optional(),
    /** The names by which anonymous callers may reach the shop, besides addresses and `localhost`. */
    hosts: z.array(hostName, { error: 'must be a list of names' }).default([]),
  }).prefault({}),
}

/** The default for a new data folder. */
export const firstPort = 8000

/** The configuration for `cluster start`: several nodes on this machine. */
export const clusterSchema = settings({
  cluster: name.optional(),
  nodes: z.union([z.literal(1), z.literal(3), z.literal(5)], { error: 'must be 1, 3 or 5' }).default(3),
  port: whole(1, 65_530).optional(),
  host: text('an address').default('127.0.0.1'),
  /** Where the dashboard also takes traces. Without it, only the base port does. */
  otlpPort: whole(1, 65_535).optional(),
  /** The largest request with traces that the dashboard takes, in MiB. */
  otlpBodyMiB: whole(1, 1_024).optional(),
  data: text('the path of a folder').default('.synod'),
  restart: flag().default(true),
  /** `true`: with certificates from a local CA. */
  tls: z
    .union([z.boolean(), tls], {
      error:
        'must be true, false, or a map of certFile, keyFile, caFile and optionally mode (allow, prefer or require)',
    })
    .optional(),
  /** Another store of traces, such as Jaeger. */
  otlp: httpUrl('http://127.0.0.1:4318').optional(),
  /** The UI of that Jaeger, to which the dashboard's pages link. */
  jaeger: httpUrl('http://127.0.0.1:16686').optional(),
  ...shared,
})

const endpoint = text('host:port').regex(endpointForm, {
  error: 'must be host:port, for example 10.0.0.1:8001',
})

/** The configuration for `cluster node --config`: one node of a cluster, on one machine or several. */
export const nodeSchema = settings({
  cluster: name,
  node: name,
  /** Where this node listens. Default: the member's own host and port. */
  listen: endpoint.optional(),
  members: z
    .record(name, endpoint, { error: 'must be a map of node ids to host:port' })
    .refine(members => Object.keys(members).length % 2 === 1, { error: 'must name 1, 3, 5 or 7 nodes' }),
  /** Whether this node joins as a read replica. Afterwards, the shard map has its role. */
  readReplica: flag().optional(),
  /** Nodes that have joined since, or are about to. */
  later: z.record(name, endpoint, { error: 'must be a map of node ids to host:port' }).default({}),
  data: text('the path of a folder'),
  secretFile: text('the path of a file'),
  acceptedSecretFile: text('the path of a file').optional(),
  tls: tls.optional(),
  logFile: text('the path of a file').optional(),
  statusPage: httpUrl('http://10.0.0.1:8000').optional(),
  ...shared,
})

export type ClusterInput = z.output<typeof clusterSchema>
export type NodeInput = z.output<typeof nodeSchema>
export type SharedInput = Pick<ClusterInput, keyof typeof shared>
