/** Decides the cluster ID (SPEC.md, LV8). `ClusterVersion` calls each step, because their durable writes are ordered. */
import type { NodeId } from '@synod/runtime/protocol'
import { type ClusterId, hasVersion, type VersionReport } from '../gossip/messages.ts'

export interface IdentityPorts {
  readonly node: NodeId
  /** The current members, including this node. */
  readonly members: () => readonly NodeId[]
  /** The stored ID and proposal. */
  readonly identity: ClusterId | undefined
  readonly proposedId?: string | undefined
  /** Durable when it returns. */
  save(facts: { readonly proposedId: string } | ClusterId): void
}

export class ClusterIdentity {
  current: ClusterId | undefined
  proposedId: string | undefined
  readonly #ports: IdentityPorts
  readonly #reports: () => readonly VersionReport[]

  /** `reports`: the latest gossip reports, starting with this node's. */
  constructor(ports: IdentityPorts, reports: () => readonly VersionReport[]) {
    this.#ports = ports
    this.#reports = reports
    this.current = ports.identity
    this.proposedId = ports.proposedId
  }

  /** The ID, unless it came from a restore. */
  generated(): string | undefined {
    return this.current?.isNamed ? this.current.id : undefined
  }

  /** [BU30] The caller has stored the ID. */
  adoptRestored(id: string): void {
    this.current = { id }
  }

  propose(): void {
    const { node, members, save } = this.#ports
    if (node !== members()[0] || this.proposedId !== undefined) return
    const proposedId = crypto.randomUUID()
    save({ proposedId })
    this.proposedId = proposedId
  }

  adoptProposal(): void {
    this.ensure(reports => reports.find(({ proposedId }) => proposedId)?.proposedId)
  }

  /** The first member creates an ID once no peer can still adopt a proposal. */
  adoptOrCreate(peers: readonly VersionReport[], mayMissPeers: boolean): void {
    const { node, members } = this.#ports
    const settled = peers.filter(hasVersion)
    const createsId = node === members()[0] && !mayMissPeers && settled.length === members().length - 1
    this.ensure(() => (createsId ? crypto.randomUUID() : undefined))
  }

  /** Stores an ID. One that this node or a peer already has takes precedence over `newId`. */
  ensure(newId: (reports: readonly VersionReport[]) => string | undefined): void {
    if (this.current !== undefined) return
    const reports = this.#reports()
    const known = reports.find(({ identity }) => identity !== undefined)?.identity
    const id = known?.id ?? newId(reports)
    if (id === undefined) return
    const identity = known ?? { id, isNamed: true }
    this.#ports.save(identity)
    this.current = identity
  }
}
