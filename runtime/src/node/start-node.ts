/** Starts a node: checks its options and opens its store. */
import type { Identity } from '../storage/storage.ts'
import { openThreaded } from '../storage/threaded.ts'
import { ProductionNode } from './node.ts'
import type { NodeOptions, RunningNode } from './options.ts'

/**
 * Opens the store and the mesh. Resolves as soon as the node takes part. `whenReady` also waits until a majority has
 * answered and the actors run. Rejects with a `StorageError`, or with an error that says what to change.
 */
export async function startNode(options: NodeOptions): Promise<RunningNode> {
  const self = options.members.find(member => member.id === options.node)
  if (self === undefined) throw new Error(`node ${options.node} is not in the list of members`)
  if (options.secret === '') throw new Error('the cluster secret is empty: give all nodes the same one')
  options.port?.close()
  const storage = (options.openStorage ?? openThreaded)(options.folder)
  try {
    checkOwner(storage.identity(), options)
    await options.port?.open()
    await options.prepare?.(storage)
  } catch (error) {
    storage.close()
    throw error
  }
  const node = new ProductionNode(options, storage)
  try {
    node.begin()
  } catch (error) {
    await node.stop()
    throw error
  }
  return node
}

function checkOwner(identity: Identity | undefined, { cluster, node, folder }: NodeOptions): void {
  if (identity === undefined || (identity.cluster === cluster && identity.node === node)) return
  throw new Error(
    `${folder} holds the data of node ${identity.node} of cluster ${identity.cluster}, not of ${node} of ${cluster}: ` +
      'choose another data folder, or start the node with the names in the folder',
  )
}
