/** The formats that types do not show: constants, and the output of key builders and encoders for fixed inputs. */

import { toText } from '@synod/runtime/protocol'
import { leafOf } from '../../actors/src/registers/digest.ts'
import { everybody } from '../../actors/src/registers/stamp.ts'
import { hashEntries } from '../../actors/src/replicated/digest.ts'
import { slotKey } from '../../actors/src/replicated/log-storage.ts'
import { encodeHeader, headerKey, localPrefix, rowPrefix } from '../../actors/src/replicated/store/format.ts'
import { failedRows } from '../../actors/src/replicated/store/indexes.ts'
import { replications } from '../../actors/src/replications.ts'
import { anchorKey } from '../../actors/src/services/anchor.ts'
import { initialMap, quorums } from '../../actors/src/sharding/initial-map.ts'
import { directoryGroup, placement } from '../../actors/src/sharding/shard-map.ts'
import { shopKeyspaces } from '../../actors/src/shop/keyspaces.ts'
import { measures } from '../../actors/src/shop/measures.ts'
import { plans } from '../../actors/src/shop/plans.ts'
import { orders, payment, stock } from '../../actors/src/shop/shop.ts'
import { constraintId, constraintKeys } from '../../actors/src/transactions/constraints.ts'
import { hash53 } from '../../actors/src/transactions/dedup/expired-ids.ts'
import { feedMarkKey, feedRecordKey } from '../../actors/src/transactions/feed-marks.ts'
import { placementIndexes } from '../../actors/src/transactions/migration/placement-index.ts'
import { tables, txKey } from '../../actors/src/transactions/rows.ts'
import { segmentKey } from '../../actors/src/upgrade/segments.ts'
import { checkpointKey } from '../../cli/src/import/checkpoint.ts'
import { labelStanza } from '../../cluster/src/backup/encryption.ts'
import { encodeFrame, guardGroups, signature, type Timeline } from '../../cluster/src/backup/format.ts'
import { segmentFile } from '../../cluster/src/backup/segments.ts'
import { firstIncarnation } from '../../cluster/src/backup/timeline.ts'
import { digestOf as mapDigest } from '../../cluster/src/config/agreement.ts'
import { nodeName } from '../../cluster/src/launcher/data/data-folder.ts'
import type { Principal } from '../../cluster/src/node/gateway/principal.ts'
import { adminToken, viewerToken } from '../../cluster/src/node/http/auth/access.ts'
import { hashToken, tokenPrefix } from '../../cluster/src/node/http/auth/token-verifier.ts'
import { idOf as idempotencyId } from '../../cluster/src/node/routes/idempotency.ts'
import { writeHandle } from '../../cluster/src/node/routes/tx-id.ts'
import { clientPath } from '../../cluster/src/node/socket/client-socket.ts'
import {
  briefAnswers,
  closeCodes as clientCloseCodes,
  leaderReports,
} from '../../cluster/src/node/socket/socket-codes.ts'
import { authActors } from '../../library/src/better-auth/adapter.ts'
import { keyOf as authKey } from '../../library/src/better-auth/rows.ts'
import { entryKey, entryPrefix, markerKey } from '../../library/src/data/collections/model/format.ts'
import { erasureKey } from '../../library/src/data/erasure/model/marker-format.ts'
import { tombstoneWrites } from '../../library/src/data/erasure/model/tombstones.ts'
import { feedJobKey, feedJobType } from '../../library/src/data/feeds/model/format.ts'
import {
  chunkField,
  fileKey,
  fileLimits,
  fileType,
  withDeletions,
} from '../../library/src/data/files/model/format.ts'
import { onceType } from '../../library/src/data/idempotency/model/records.ts'
import { callRecordKey } from '../../library/src/data/inspection/call.ts'
import { counter } from '../../library/src/data/model/actors/counter.ts'
import { actor } from '../../library/src/data/model/actors/definition.ts'
import { keyspace } from '../../library/src/data/model/actors/keys.ts'
import { rowsOf } from '../../library/src/data/model/actors/stored-actor.ts'
import { encodeElements } from '../../library/src/data/model/indexes/encoding.ts'
import { cursorOf } from '../../library/src/data/replica/cursor.ts'
import { storedName } from '../../library/src/data/replica/index-definitions.ts'
import { sortable } from '../../library/src/data/replica/timer-index.ts'
import { clockJumpKeys } from '../../library/src/data/timers/model/clock-jumps.ts'
import { moveOutbox } from '../../library/src/data/timers/model/message-rows.ts'
import { path as libraryPath } from '../../library/src/hosts/join/join-options.ts'
import { chunkKeyFor, jobKey, rowsOfRun } from '../../library/src/runs/jobs/model/chunks.ts'
import { job } from '../../library/src/runs/jobs/model/definition.ts'
import type { RunOptions, Saga } from '../../library/src/runs/journal/definition.ts'
import { digestOf as sagaDigest } from '../../library/src/runs/journal/digest.ts'
import { isJournalState, timerNames } from '../../library/src/runs/journal/journal-format.ts'
import {
  encodeShortJournal,
  newShortJournal,
  onClaim,
  onCompleted,
  onDue,
  onStart,
  type ShortEffects,
  type ShortJournal,
  withResult,
} from '../../library/src/runs/journal/short-journal.ts'
import { noEffects } from '../../library/src/runs/journal/transitions.ts'
import { queue, ticketFor } from '../../library/src/runs/queues/model/definition.ts'
import { queueRow, slotsRow } from '../../library/src/runs/queues/model/queue-actor.ts'
import { checkedStart } from '../../library/src/runs/worker/start-request.ts'
import { actorId, address, nodeId } from '../../runtime/src/address.ts'
import { clusterVersions } from '../../runtime/src/cluster-version.ts'
import { batchShapes, replaced, shapes } from '../../runtime/src/codec-shapes.ts'
import { closeCodes } from '../../runtime/src/mesh/close-codes.ts'
import { exchangeQuery } from '../../runtime/src/mesh/exchange.ts'
import { encodeEnvelopes, encodePiece, encodePing, encodePong } from '../../runtime/src/mesh/frame.ts'
import { Handshake, type Party, wireVersion } from '../../runtime/src/mesh/handshake.ts'
import { meshPath } from '../../runtime/src/mesh/peer.ts'
import { magic, version } from '../../runtime/src/recorder/format/layout.ts'
import { encodeBlock } from '../../runtime/src/state-files/block.ts'
import { encodeEntry } from '../../runtime/src/storage/journal/entry.ts'
import { storedKey } from '../../runtime/src/storage/sqlite/stored-key.ts'
import { mergeWrites } from '../../runtime/src/storage/turn-writes.ts'
import { olderClusterVersions } from '../../runtime/src/upgrade/older-versions.ts'
import { type Inventory, quoted } from './inventory.ts'

const node = nodeId('n1')
const claim = { incarnation: '1-0123456789ab', turn: 7 }
const bytes = Uint8Array.of(1, 2, 3)

export function addSamples(inventory: Inventory): void {
  for (const [subject, value] of Object.entries({
    ...constants(),
    ...keys(),
    ...digests(),
    ...encodings(),
    ...handshake(),
    ...shortJournals(),
  }))
    inventory.add(subject, ...itemsOf(value))
  for (const [table, all] of Object.entries({ 'codec shape': shapes, 'codec shape of a batch': batchShapes }))
    for (const [index, shape] of all.entries())
      inventory.add(`${table} ${String(index).padStart(2, '0')}`, shape)
  for (const { type } of [orders, stock, payment]) inventory.add(`actor ${type}`)
  inventory.add(`file name ${quoted(nodeName(0))}`)
}

/** An array is a set of values, and an object a set of named values. */
function itemsOf(value: unknown): string[] {
  if (value instanceof Uint8Array) return [Buffer.from(value).toString('hex')]
  if (Array.isArray(value)) return value.flatMap(itemsOf)
  if (typeof value === 'string') return [quoted(value)]
  if (typeof value !== 'object' || value === null) return [String(value)]
  return Object.entries(value).map(([name, inner]) => `${name}=${itemsOf(inner).join(',')}`)
}

/** The labels are written here, so that they stay when the product renames a constant. */
function constants(): Record<string, unknown> {
  const { wake, deadline, expire, wait } = timerNames
  return {
    'backup file': {
      signature: signature.toString(),
      guard: guardGroups[3],
      guard4: guardGroups[4],
      guard5: guardGroups[5],
      guard6: guardGroups[6],
      guard7: guardGroups[7],
      guard8: guardGroups[8],
      guard9: guardGroups[9],
    },
    'backup segment': { stanza: labelStanza, name: segmentFile('s3://bucket/a.synod.age', 7) },
    'client socket': { path: clientPath, protocol: briefAnswers },
    'client socket leader reports': leaderReports,
    'client socket close codes': clientCloseCodes,
    'cluster versions and file formats': [...olderClusterVersions, ...clusterVersions].map(
      ({ version, file }) => `${version}/${file}`,
    ),
    'codec shapes of earlier releases': Object.values(replaced),
    'group of the directory': directoryGroup,
    'index counter of failures': failedRows,
    keyspaces: [keyspace, ...shopKeyspaces],
    'library call record key': callRecordKey('wallets', 'acme/ann', 'ticket-42'),
    'library idempotency actor type': onceType,
    'library path': libraryPath,
    'sample queue row': queueRow('mail'),
    'sample queue state row': slotsRow('mail'),
    'sample rows of a chunked job': rowsOfRun('mails', jobKey(chunkKeyFor('mail', 'id'), 7)),
    'sample queue key': ticketFor('', { name: 'mail', limits: {} }, 'acme').key,
    'library saga state fields': ['$saga', '$sagaJob', '$sagaText', '$signals'].filter(field =>
      isJournalState({ $sagaHead: {}, [field]: field === '$sagaJob' ? 'w' : {} }),
    ),
    'library saga timers': { wake, deadline, expire, wait },
    'machine shard tables': tables,
    'mesh close codes': closeCodes,
    'mesh socket': { path: meshPath, exchange: exchangeQuery, version: wireVersion },
    'quorum stamp of all writers': everybody,
    'recording file': { magic: magic, version },
    'replication protocols': [...Object.keys(replications), quorums],
    'shop plans': Object.keys(plans),
    'shop tallies': Object.keys(
      measures.orders?.('7', { user: 'ann', items: [], total: 0, paid: true }) ?? {},
    ),
    'token prefix': tokenPrefix,
    'state file key prefixes': { row: rowPrefix, local: localPrefix, header: headerKey },
  }
}

function keys(): Record<string, unknown> {
  const head = { generation: 'g', length: 8 }
  const id = { session: 's', sequence: 7 }
  const Cart = actor({ type: 'carts', state: () => ({ total: counter() }), on: {} })
  const shard = { keyspace: 'kv', from: 0, to: 7 }
  return {
    'sample address': address(node, 'type', 'name'),
    'sample hashes': {
      placement: placement('acme/7'),
      ledger: hash53('s:7'),
      quorum: leafOf('k'),
      state: hashEntries([['k', { a: [1] }]]),
    },
    'sample index key': encodeElements(['a', 1, true]),
    'sample index key with escapes': Buffer.from(encodeElements(['\0😀', -1.5, false])),
    'sample index names': [storedName('carts', 'byUser'), ...placementIndexes(shard).map(({ name }) => name)],
    'sample name of a multi-entry index': storedName('carts', 'byItem', true),
    'sample names of Better Auth': authActors({ advanced: { database: { generateId: 'serial' } } }).flatMap(
      ({ type, definition: { index, timers, state } }) =>
        Object.keys({ ...index, ...timers, ...state() }).map(name => `${type} ${name}`),
    ),
    'sample key of a serial ID of Better Auth': authKey(7),
    'sample key of an import checkpoint': checkpointKey('id', { keyspace: 'kv', index: 1 }),
    'sample key of the constraints': constraintKeys[1],
    'sample keys of a feed': [
      feedRecordKey(1, 'search'),
      feedMarkKey('search', 'acme/7'),
      feedJobType('search'),
      feedJobKey(1),
    ],
    'sample label of a constraint': constraintId('users', 'email'),
    'sample key of the clock jumps': clockJumpKeys[1],
    'sample rows of a message': moveOutbox(
      'acme/tickets/acme/7',
      { state: {}, sent: 40, outbox: [{ id: 'm', type: 'agents', key: 'ann', method: 'release', atMs: 5 }] },
      1,
      'unique',
      0,
    ).puts.map(put => JSON.stringify(put)),
    'sample key of an erasure marker': erasureKey('acme/'),
    'sample key of a collection entry': entryKey(entryPrefix('carts', 'acme/7', 'items'), head, 7),
    'sample deletion of a file': withDeletions({}, 'acme/posts/7', ['id'], 1),
    'sample key of a chunk': entryPrefix(fileType, fileKey('acme', 'id'), chunkField),
    'sample size of a chunk': fileLimits.chunkBytes,
    'sample key of a collection marker': markerKey('acme/7', head),
    'sample key of a library actor': rowsOf(Cart, 'acme/7').map(({ key }) => key),
    'sample key of a segment': segmentKey(1, 7),
    'sample key of a slot': slotKey(7),
    'sample key of a tombstone': tombstoneWrites('carts', 'acme/7', 0).map(({ key }) => key),
    'sample key of a transaction': [txKey(id), anchorKey('kv', id).key],
    'sample stored key': Buffer.from(storedKey('aé\uff21😀')),
    'sample timer position': sortable(1e6),
    'sample transaction handle': writeHandle({ id, keyspace: 'kv', key: 'k' }),
    'sample watch cursor': cursorOf({ point: 7, history: 8 }),
  }
}

/** Hashes that one release stores or issues, and another recomputes. */
function digests(): Record<string, string> {
  const layout = { shards: 2, replicas: 3 }
  const map = initialMap({
    nodes: ['n1', 'n2', 'n3', 'n4'].map(nodeId),
    keyspaces: { a: layout, b: { ...layout, replication: 'vr' }, c: { ...layout, replication: quorums } },
  })
  const handle = { id: { session: 's', sequence: 7 }, keyspace: 'kv', key: 'k' }
  return {
    'sample digest of a saga value': sagaDigest({ b: 1, a: [2] }),
    'sample digest of a shard map': mapDigest(map),
    'sample digest of a token': hashToken('t'),
    'sample digest of an idempotency key': txKey(idempotencyId('a', 'k')),
    'sample incarnation after a restore': firstIncarnation({ id: 't' } as Timeline, node),
    'sample prefix of an operator token': adminToken('s').slice(0, 16),
    'sample prefix of a viewer token': viewerToken('t').slice(0, 16),
    'sample signed transaction handle': writeHandle(handle, { token: { signingKey: 'k' } } as Principal),
  }
}

/** Positional formats, as hexadecimal bytes. */
function encodings(): Record<string, Uint8Array> {
  const to = address(node, 'a', 'b')
  const envelope = { to, from: address(node, 'c', 'd'), message: 1, request: { node, id: 2 }, trace: 't' }
  const owner = actorId('a', 'b')
  const writes = mergeWrites([
    { actor: owner, key: 'k', value: 1 },
    { actor: owner, erase: 'l' },
    { actor: owner, erase: { from: 'm', to: 'n' } },
  ])
  return {
    'sample backup frame': encodeFrame({ type: 'end', groups: ['g'] }),
    'sample state text': Buffer.from(
      toText({ a: ['é', 600, -1.5, null, false, true], at: new Date(7) }) as string,
    ),
    'sample mesh envelope': encodeEnvelopes(claim, [envelope]),
    'sample mesh fragment': encodePiece(claim, { at: 1, of: 9, bytes }),
    'sample mesh ping': encodePing(claim, 1),
    'sample mesh pong': encodePong(claim, 1, 2),
    'sample node.db journal entry': encodeEntry(writes, new Map([[node, claim]])),
    'sample state file block': encodeBlock({
      low: Buffer.from('a'),
      high: Buffer.from('b'),
      entries: Buffer.from(bytes),
    }),
    'sample state file header': encodeHeader({ counts: new Map([['v/', 1]]), meta: 2 }),
  }
}

/** The fields of the text are positional. Any two of them differ in some sample, so that a swap changes it. */
function shortJournals(): Record<string, unknown> {
  const Mail = job({
    type: 'mails',
    queue: queue({ name: 'mail', concurrency: 1 }),
    queueKey: () => 'acme',
    retention: { completedMs: 60_000 },
    onFailure() {},
    run() {},
  }) as unknown as Saga
  const at = (ms: number): ShortEffects => ({ ...noEffects, wallMs: ms, nowMs: ms + 1, order: () => ms + 2 })
  const started = (options: RunOptions): ShortJournal => {
    const start = checkedStart(Mail, 'key', { to: 'ann' }, options, -7)
    return onStart(newShortJournal(Mail, start) as ShortJournal, { ...start, id: 'id' }, at(1_000))
  }
  const delayed = started({ delayMs: 500, withinMs: 9_000 })
  const waiting = onDue(delayed, at(2_000))
  const running = onClaim(waiting, { owner: 'owner', leaseMs: 300 }, at(3_000))
  const completed = onCompleted(withResult(running, 'sent') as ShortJournal, at(4_000))
  return Object.fromEntries(
    Object.entries({ delayed, dated: started({ at: 5_000 }), waiting, running, completed }).map(
      ([stage, one]) => [`sample short journal of a ${stage} job`, encodeShortJournal(one)],
    ),
  )
}

/** Runs both ends of a handshake in memory, with all optional fields. */
function handshake(): Record<string, unknown> {
  const party = (name: string): Party => ({
    cluster: 'c',
    node: nodeId(name),
    secret: 'secret',
    claim: () => claim,
    testimony: () => ({
      settled: true,
      sightings: new Map([[node, claim]]),
      asked: { epoch: 1, lists: [[node]] },
    }),
    nonce: () => name.repeat(16),
    agreement: { terms: 't', differs: () => undefined },
  })
  let [sender, receiver] = [
    new Handshake(party('n1'), true, nodeId),
    new Handshake(party('n2'), false, nodeId),
  ]
  const samples: Record<string, unknown> = {}
  for (
    let text: string | undefined = sender.hello();
    text !== undefined;
    [sender, receiver] = [receiver, sender]
  ) {
    const { type, ...fields } = JSON.parse(text) as Record<string, unknown>
    samples[`sample mesh handshake ${type}`] = fields
    text = receiver.receive(text).say
  }
  return samples
}
