/**
 * Finds the current members without links and without the directory (SPEC.md, ME12 to ME14). A node needs both of
 * them to start its actors, but with an empty disk it knows only its configuration, and after a move its peers know only
 * its previous address.
 */
import { directoryGroup, type NodeAddress, type ShardMap } from '@synod/actors'
import type { ConfigCheck, ExchangeMessage, RunningNode } from '@synod/runtime/host'
import { z } from 'zod'
import { foundersIn, restorePointIn } from '../../config/agreement.ts'
import type { Member } from '../../config/config.ts'
import { joinEndpoint, urlOfMember } from '../../config/endpoint.ts'
import { originSchema } from '../../config/history.ts'
import type { ClusterId } from '../gossip/messages.ts'
import type { Log } from '../logging/log.ts'
import type { MapCache } from './map-cache.ts'
import { addressSchema } from './nodes.ts'
import type { SecondCluster } from './second-cluster.ts'

/** Both request and response. A new field must be optional: an empty node has to recognize its cluster in any release (ME12). */
const viewSchema = z.object({
  terms: z.string(),
  cluster: z.object({ id: z.string(), isNamed: z.literal(true).exactOptional() }).optional(),
  /** The sender's address in its own configuration. */
  at: addressSchema,
  /** The receiver's address, as the sender knows it. */
  receiverAt: addressSchema.optional(),
  /** See `DiscoveryPorts`. */
  later: z.array(z.string()).readonly().optional(),
  origin: originSchema.optional(),
  /** Whether the sender has links to a majority of its directory. */
  hasQuorum: z.boolean().default(false),
  epoch: z.int(),
  /** Only for a receiver that has reported a lower epoch. */
  map: z.custom<ShardMap>().optional(),
})
type View = z.output<typeof viewSchema>
type Reply = View & Pick<ExchangeMessage, 'process'>

export type DiscoveryNode = Pick<RunningNode, 'exchange' | 'isDuplicate' | 'links' | 'meet' | 'ready'>

export interface DiscoveryPorts {
  readonly self: Member
  /** [ME19] The names under `later` in this node's configuration, unless a launcher maintains it. */
  readonly later?: readonly string[] | undefined
  readonly present: Pick<MapCache, 'now' | 'nodes' | 'configured' | 'adopt'>
  readonly agreement: ConfigCheck
  readonly secondCluster?: SecondCluster
  clusterId(): ClusterId | undefined
  /** Writes a verified address to the shard map. Resolves to false if that is not possible yet. */
  recordAddress(member: Member): Promise<boolean>
  onDuplicate(message: string): void
  readonly log: Log
}

/** The address that a member's process reports for itself. */
interface AddressClaim {
  readonly member: Member
  readonly process: string | undefined
  /** 0 once the claim is decided. */
  attemptsLeft: number
}

export const discoveryIntervalMs = 1_000
const maxClaimAttempts = 60
const ticksPerFounderProbe = 5

export class Discovery {
  readonly #ports: DiscoveryPorts
  #node: DiscoveryNode | undefined
  /** Keys of the tasks in progress, so that a slow peer delays no other and gets one request at a time. */
  readonly #running = new Set<string>()
  /** Peers that have received the address of this process, and whether its cluster was accidental then. */
  readonly #informed = new Map<string, boolean>()
  readonly #claims = new Map<string, AddressClaim>()
  readonly #laterByPeer = new Map<string, View['later']>()
  #hasAskedConfigured = false
  #ticks = 0
  #hasReportedForeign = false
  #discovered: ClusterId | undefined
  /** Where peers expect this node, if that is not its configured address. */
  #registered: Member | undefined

  constructor(ports: DiscoveryPorts) {
    this.#ports = ports
  }

  /** The stored id, or else that of the cluster whose map this node has adopted. */
  get clusterId(): ClusterId | undefined {
    return this.#ports.clusterId() ?? this.#discovered
  }

  /** [ME19] The `later` of a node, as of the last exchange with it. */
  laterOf(node: string): readonly string[] | undefined {
    return node === this.#ports.self.id ? this.#ports.later : this.#laterByPeer.get(node)
  }

  async begin(node: DiscoveryNode): Promise<void> {
    this.#node = node
    await this.tick()
    this.#hasAskedConfigured = true
  }

  stop(): void {
    this.#node = undefined
  }

  /** Call every `discoveryIntervalMs`. Sends nothing to members that have links. */
  async tick(): Promise<void> {
    const node = this.#node
    if (node === undefined) return
    const { present, self } = this.#ports
    const known = present.nodes()
    for (const peers of [this.#claims, this.#informed, this.#laterByPeer])
      for (const id of peers.keys()) if (!known.some(member => member.id === id)) peers.delete(id)
    const linked = node.links().flatMap(({ peer, state }): string[] => (state === 'connected' ? [peer] : []))
    // [ME21] A sole founder that has left would create a second cluster once its disk is erased.
    const probed = this.#ticks++ % ticksPerFounderProbe === 0 ? this.#ports.secondCluster?.founder : undefined
    const targets = [...known, ...present.configured()].filter(
      ({ id }) =>
        id !== self.id &&
        (id === probed || !known.some(member => member.id === id && member.hasLeft)) &&
        !(node.ready() && this.#informed.get(id) === this.#isAccidental && linked.includes(id)),
    )
    const claims = [...this.#claims.values()].filter(({ attemptsLeft }) => attemptsLeft > 0)
    await Promise.all([
      ...targets.map(member => this.#run(`${member.id} ${urlOfMember(member)}`, () => this.#sync(member))),
      ...claims.map(claim => this.#run(claim.member.id, () => this.#verify(claim))),
      this.#run(self.id, () => this.#detectDuplicate(node)),
    ])
  }

  /** Undefined if the request is not from a node of this cluster. */
  respond(request: ExchangeMessage): string | undefined {
    const { present } = this.#ports
    // A leftover node of an earlier cluster may still call this address, so the configured peers come first.
    const isKnown = present.nodes().some(({ id }) => id === request.peer)
    if (!isKnown && this.clusterId === undefined && !this.#hasAskedConfigured) return undefined
    const view = this.#receive(request)
    return view && this.#viewFor(request.peer, view.epoch)
  }

  async #run(key: string, task: () => Promise<void>): Promise<void> {
    if (this.#running.has(key)) return
    this.#running.add(key)
    try {
      await task()
    } catch (error) {
      this.#ports.log('warn', 'member discovery failed, and will be retried', { peer: key, err: error })
    } finally {
      this.#running.delete(key)
    }
  }

  /** [ME12] Afterwards, both nodes have the later of their maps. */
  async #sync(member: Member): Promise<void> {
    const isAccidental = this.#isAccidental
    const reply = await this.#ask(member)
    if (reply === undefined) return
    this.#informed.set(member.id, isAccidental)
    if (reply.epoch < this.#ports.present.now.epoch) await this.#ask(member, reply.epoch)
  }

  async #ask(member: Member, peerEpoch = Number.POSITIVE_INFINITY): Promise<Reply | undefined> {
    const response = await this.#node?.exchange(member, this.#viewFor(member.id, peerEpoch))
    const view = response && this.#receive(response)
    return view && { ...view, process: response?.process }
  }

  #viewFor(peer: string, peerEpoch: number): string {
    const { agreement, present, self } = this.#ports
    const map = present.now
    const receiver = this.#member(peer)
    return JSON.stringify({
      terms: agreement.terms,
      cluster: this.clusterId,
      at: addressOf(self),
      receiverAt: receiver && addressOf(receiver),
      later: this.#ports.later,
      origin: this.#ports.secondCluster?.origin,
      hasQuorum: this.#hasQuorum(map),
      epoch: map.epoch,
      map: peerEpoch < map.epoch ? map : undefined,
    } satisfies View)
  }

  get #isAccidental(): boolean {
    return this.#ports.secondCluster?.origin?.type === 'accidental'
  }

  #hasQuorum({ groups }: ShardMap): boolean {
    if (this.#node?.ready() !== true) return false
    const reached = this.#node.links().flatMap(({ peer, reachable }) => (reachable ? [peer] : []))
    const members = groups[directoryGroup]?.members ?? []
    return (
      2 * members.filter(id => id === this.#ports.self.id || reached.includes(id)).length > members.length
    )
  }

  #receive({ peer, process, text }: ExchangeMessage): View | undefined {
    const { agreement, present, self } = this.#ports
    const [node, view, own] = [this.#node, parseView(text), this.clusterId]
    if (node === undefined || view === undefined) return undefined
    const { cluster, map, at, receiverAt, origin } = view
    // [ME22] An accidental cluster must neither stop the original one nor recruit an empty node.
    if (own !== undefined && own.id === cluster?.id) this.#ports.secondCluster?.onPeer(origin)
    else if (origin?.type === 'accidental') return undefined
    // A running node without an id may belong to a cluster that has just been created at the same address.
    const isForeign = own === undefined ? node.ready() && !this.#member(peer) : own.id !== cluster?.id
    if (cluster !== undefined && isForeign) {
      if (own !== undefined && receiverAt !== undefined) this.#onForeign(peer, view)
      return undefined
    }
    if (agreement.differs(peer, view.terms) !== undefined) return undefined
    if (map !== undefined && cluster !== undefined && (own !== undefined || !node.ready())) {
      this.#discovered = cluster
      present.adopt(map)
    }
    if (peer === self.id) return view
    this.#laterByPeer.set(peer, view.later)
    if (receiverAt !== undefined && !isSameAddress(receiverAt, self))
      this.#registered = { id: self.id, ...receiverAt }
    const isNewProcess = this.#claims.get(peer)?.process !== process
    if (isNewProcess && this.#member(peer) !== undefined && !node.isDuplicate(peer, process))
      this.#claims.set(peer, { member: { id: peer, ...at }, process, attemptsLeft: maxClaimAttempts })
    return view
  }

  #onForeign(peer: string, { at, terms, hasQuorum }: View): void {
    const address = joinEndpoint(at.host, at.port)
    this.#ports.secondCluster?.onRival({
      peer,
      address,
      founders: foundersIn(terms),
      restorePoint: restorePointIn(terms),
      hasQuorum,
    })
    if (this.#hasReportedForeign || this.#isAccidental) return
    this.#hasReportedForeign = true
    this.#ports.log('error', 'another cluster with this name and secret lists this node as a member', {
      peer,
      url: urlOfMember(at),
      remedy: `stop ${peer} if it is obsolete; to rejoin its cluster, add it to this node's configuration and use an empty folder`,
    })
  }

  /** [ME13] Accepts a new address only if the member responds there, and no other process has its name. */
  async #verify(claim: AddressClaim): Promise<void> {
    const { member, process } = claim
    const known = this.#member(member.id)
    if (known === undefined || isSameAddress(known, member)) {
      claim.attemptsLeft = 0
      return
    }
    const isInMap = Object.entries(this.#ports.present.now.nodes ?? {}).some(
      ([id, { at }]) => id === member.id && at,
    )
    const isTaken = async (): Promise<boolean> => {
      const reply = await this.#ask(known)
      // Configurations may name different routes to the same founding member. That is not a move.
      if (reply !== undefined && reply.process === process && !isInMap) claim.attemptsLeft = 0
      return reply !== undefined && (reply.process !== process || !isInMap)
    }
    // The known address is probed twice, because a starting node closes its port for a moment.
    if ((await isTaken()) || (await this.#ask(member))?.process !== process || (await isTaken())) {
      claim.attemptsLeft--
      return
    }
    if (this.#node === undefined || this.#node.isDuplicate(member.id, process)) return
    // The link comes first: the directory may need this member for its quorum.
    this.#node.meet([{ ...member, hasLeft: known.hasLeft === true }])
    if (!(await this.#ports.recordAddress(member))) return
    claim.attemptsLeft = 0
    this.#ports.log('info', 'a member has a new address', { peer: member.id, url: urlOfMember(member) })
  }

  /** [ME14] Only a process that has not started its actors gives way, so the two never both stop. */
  async #detectDuplicate(node: DiscoveryNode): Promise<void> {
    const registered = this.#registered
    if (registered === undefined || node.ready()) return
    const reply = await this.#ask(registered)
    if (reply === undefined || node.ready() || !node.isDuplicate(registered.id, reply.process)) return
    this.stop()
    const { id, host, port } = registered
    const message = `another ${id} runs at ${host}:${port}: choose another name, or stop that one`
    this.#ports.onDuplicate(message)
  }

  #member(id: string): ReturnType<MapCache['nodes']>[number] | undefined {
    return this.#ports.present.nodes().find(member => member.id === id)
  }
}

function addressOf({ host, port, path, isSecure }: Member): NodeAddress {
  return { host, port, ...(path !== undefined && { path }), ...(isSecure !== undefined && { isSecure }) }
}

const isSameAddress = (a: NodeAddress, b: NodeAddress): boolean => urlOfMember(a) === urlOfMember(b)

function parseView(text: string): View | undefined {
  try {
    return viewSchema.safeParse(JSON.parse(text)).data
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}
