/** The latency and the CPU time of a room whose peers all move, compared with `ws` and Redis pub/sub. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { WebSocket } from 'ws'
import { removeFolder } from '../cluster/src/launcher/temp-resources.ts'
import { type ClientMessage, protocolRevision, protocolVersion } from '../library/src/browser/protocol.ts'
import { cpuSeconds } from './figures/cpu.ts'
import type { BenchReport } from './figures/figure.ts'
import { Latencies } from './figures/latencies.ts'
import type { Value } from './figures/value.ts'
import { scratchFolder } from './harness/cleanup.ts'
import type { BenchOptions } from './harness/options.ts'
import { freePorts } from './harness/ports.ts'
import { Processes } from './harness/processes.ts'
import { missingPackages } from './peers/packages.ts'
import { missingRedis, startRedis } from './peers/redis.ts'
import type { SynodSettings } from './room-servers/synod.ts'
import type { BaselineSettings } from './room-servers/ws-redis.ts'

const peerCount = 100
const intervalMs = 50
/** Only these decode the frames. Otherwise the load generator would need more CPU time than the servers. */
const observerCount = 4
const warmUpSeconds = 5
const layouts = [
  { what: 'one process', servers: 1 },
  { what: 'two servers, through connect', servers: 2 },
] as const

interface Result {
  readonly p99Ms: number
  /** Of all servers, for each second. */
  readonly cpuMs: number
}

export async function benchRooms({
  seconds,
  warmUp = warmUpSeconds,
  progress,
}: BenchOptions): Promise<BenchReport> {
  const missing = missingRedis(1) ?? missingPackages('Redis', ['ioredis'])
  const values: Value[] = []
  for (const { what, servers } of layouts) {
    const run: Run = (ports, pids) => measure(ports, pids, warmUp, seconds)
    progress(`rooms: ${what}`)
    const ours = await withSynod(servers, run)
    const theirs = missing === undefined ? await withBaseline(servers, run) : undefined
    const peer = (field: keyof Result): Pick<Value, 'peer'> | undefined =>
      theirs && { peer: { name: theirs.name, value: theirs[field] } }
    const cpuGoal = theirs && { goal: Math.round(2 * theirs.cpuMs) }
    values.push(
      { what: `${what}: p99 of an update`, ours: ours.p99Ms, unit: 'ms', goal: 150, ...peer('p99Ms') },
      { what: `${what}: CPU time per second`, ours: ours.cpuMs, unit: 'ms', ...cpuGoal, ...peer('cpuMs') },
    )
  }
  return {
    bench: 'rooms',
    title: `one room with ${peerCount} peers, each with ${1_000 / intervalMs} updates per second`,
    figures: [],
    values,
    notes: [
      missing ??
        'the ws servers publish each update, and also send the latest states in one frame every 50 ms',
      'the CPU time is that of all servers, including the member or Redis',
    ],
  }
}

type Run = (ports: readonly number[], pids: readonly number[]) => Promise<Result>

async function withSynod(servers: number, run: Run): Promise<Result> {
  const [data, secret, port] = [scratchFolder('rooms'), randomUUID(), await freePorts(1 + servers)]
  const clientPorts = servers === 1 ? [] : Array.from({ length: servers }, (_, at) => port + 1 + at)
  const member = new Processes('room-servers/synod.ts', [], 1)
  const clients = new Processes('room-servers/synod.ts', [], clientPorts.length)
  try {
    await member.start<SynodSettings>(() => ({ port, secret, data }))
    await clients.start<SynodSettings>(at => ({ port: port + 1 + at, secret, data, memberPort: port }))
    return await run(servers === 1 ? [port] : clientPorts, [...member.pids, ...clients.pids])
  } finally {
    await Promise.all([clients.stop(), member.stop()])
    removeFolder(data)
  }
}

async function withBaseline(servers: number, run: Run): Promise<Result & { readonly name: string }> {
  const redis = await startRedis(1)
  const port = await freePorts(servers)
  const processes = new Processes('room-servers/ws-redis.ts', [], servers)
  try {
    await processes.start<BaselineSettings>(at => ({ port: port + at, redis: redis.url }))
    const ports = Array.from({ length: servers }, (_, at) => port + at)
    return { name: `ws with ${redis.name}`, ...(await run(ports, [...processes.pids, ...redis.pids])) }
  } finally {
    await processes.stop()
    await redis.stop()
  }
}

async function measure(
  ports: readonly number[],
  pids: readonly number[],
  warmUp: number,
  seconds: number,
): Promise<Result> {
  let latencies = new Latencies()
  const record = (sentMs: number): void => latencies.add(performance.now() - sentMs)
  const stops: (() => void)[] = []
  try {
    for (let at = 0; at < peerCount; at++)
      stops.push(await startPeer(ports[at % ports.length] as number, at < observerCount ? record : undefined))
    await sleep(1_000 * warmUp)
    latencies = new Latencies()
    const before = cpuSeconds(pids) ?? 0
    await sleep(1_000 * seconds)
    const { rate, p99Ms = 0 } = latencies.measured(seconds)
    // An update can replace the previous one of its peer, but a stalled server must not get a good latency.
    if (rate < (observerCount * peerCount * 1_000) / intervalMs / 2)
      throw new Error(`each peer has received only ${Math.round(rate / observerCount)} updates per second`)
    return { p99Ms, cpuMs: (1_000 * ((cpuSeconds(pids) ?? 0) - before)) / seconds }
  } finally {
    for (const stop of stops) stop()
  }
}

/** Resolves to the function that stops it. */
async function startPeer(
  port: number,
  onUpdate: ((sentMs: number) => void) | undefined,
): Promise<() => void> {
  const socket = new WebSocket(`ws://127.0.0.1:${port}/live`)
  const send = (message: ClientMessage): void => socket.send(JSON.stringify(message))
  const state = (): string =>
    JSON.stringify({ x: Math.round(Math.random() * 1_000), y: 300, sentMs: Math.floor(performance.now()) })
  await once(socket, 'open')
  send({ type: 'hello', version: protocolVersion, revision: protocolRevision, token: randomUUID() })
  await once(socket, 'message')
  socket.on('message', (bytes: Buffer) => {
    if (onUpdate === undefined && bytes.toString('latin1', 0, 14) !== '{"type":"ping"') return
    const { type, nonce, peers = [] } = JSON.parse(String(bytes))
    if (type === 'ping') send({ type: 'pong', nonce })
    for (const [, { sentMs }] of peers) onUpdate?.(sentMs)
  })
  send({
    type: 'join',
    id: 1,
    name: 'board',
    args: '{"$":[]}',
    secret: randomUUID(),
    generation: 1,
    state: state(),
  })
  const timer = setInterval(() => send({ type: 'set', id: 1, state: state() }), intervalMs)
  return () => {
    clearInterval(timer)
    socket.terminate()
  }
}
